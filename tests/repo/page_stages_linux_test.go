package repo_test

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// codeAndPages defines a stage that runs the script .git/code, and one that may read pages.
const codeAndPages = `stages=(code pages) page_stages=(pages)
	stage_code() { echo -n c >>"$GIT/ran"; source "$GIT/code"; }
	stage_pages() { echo -n p >>"$GIT/ran"; [ -z "${IDEM_WITHOUT_MARKDOWN:-}" ]; }`

const pagesAndCode = `mkdir -p docs a/testdata a/assets; : >.git/code
	touch README.md docs/a.md a/README.md a/testdata/a.md a/assets/a.md a/help.md "a/b c.md" gone
	echo '//go:embed help.md all:assets "b c.md"' >a/a.go; ` + commitAll

func TestPassOutlastsOnlyChangesToPages(t *testing.T) {
	enterRoot(t)
	r := newStagedRepo(t, codeAndPages)
	r.do(pagesAndCode)
	r.full("cp", 0)
	for _, c := range []struct{ change, ran string }{
		{"echo . >>README.md; echo . >>a/README.md", "p"},
		{"git mv docs/a.md docs/b.md", "p"},
		{"echo . >>a/testdata/a.md", "cp"},
		{"echo . >>a/help.md", "cp"},
		{"echo . >>'a/b c.md'", "cp"},
		{"rm a/assets/a.md", "cp"},
		{"git mv gone gone.md", "cp"},
		{"echo . >>README.md; echo // >>a/a.go", "cp"},
	} {
		r.do(c.change + "; " + commitAll)
		r.full(c.ran, 0)
		r.do("test -e .git/ci-full/$(git rev-parse --short=12 HEAD)/code.passed")
	}
	require.Empty(t, r.do(`ls "$TMPDIR"`), "a clone is left")
}

func TestEarlierPassHidesNoFailure(t *testing.T) {
	enterRoot(t)
	r := newStagedRepo(t, codeAndPages)
	r.do(pagesAndCode)
	r.full("cp", 0)
	r.do("echo false >.git/code; echo . >>README.md; " + commitAll)
	r.full("c", 1, "--again", "code")
	r.full("c", 1, "code")
}

func TestPassWithUncommittedChangesIsNotKept(t *testing.T) {
	enterRoot(t)
	r := newStagedRepo(t, codeAndPages)
	r.do(pagesAndCode + `; rm gone; echo edited >a/a.go; touch docs/new docs/new.md
		echo 'test ! -e gone; grep edited a/a.go; test -e docs/new; test ! -e docs/new.md' >.git/code`)
	r.full("c", 0, "code")
	r.do(": >.git/code; git reset -q --hard; git clean -qf; echo . >>README.md; " + commitAll)
	r.full("c", 0, "code")
}

func TestOtherStagesCannotReadPages(t *testing.T) {
	enterRoot(t)
	r := newStagedRepo(t, codeAndPages)
	r.do(pagesAndCode)
	for script, code := range map[string]int{
		`test "$IDEM_WITHOUT_MARKDOWN"; cat a/testdata/a.md a/assets/a.md a/help.md "a/b c.md"`: 0,

		"cat README.md; true":     1,
		"cat a/README.md":         1,
		"git show HEAD:docs/a.md": 1,
		"touch changed":           1,
	} {
		r.do("echo '" + script + "' >.git/code")
		r.full("c", code, "--again", "code")
	}
}

// mark is in two parts, so that .ci/pages does not take it for a call.
const mark = "needs." + "Markdown(t)"

func TestMarkedTestsAreSelected(t *testing.T) {
	enterRoot(t)
	r := newStagedRepo(t, "")
	r.do(`mkdir .ci a b nested plain; cp "$0/pages" .ci; touch nested/go.mod plain/go.mod plain/a.go
		printf '#!/bin/sh\n[ $1 = test ] || shift 5; echo "$@"' >.git/go; chmod +x .git/go
		marked() { printf 'func %s(t *testing.T) {\n\t%s\n}\n' "$1" '` + mark + `'; }
		{ marked TestA; echo 'func TestUnmarked(t *testing.T) {}'; } >a/a_test.go
		marked TestB >b/b_test.go; marked TestNested >nested/a_test.go; marked helper >.git/helper
		` + commitAll)
	const pages, flags = "PATH=$GIT:$PATH .ci/pages ", "test -count=1 -timeout 30m -run "
	require.Equal(t, flags+"^(TestA|TestB)$ -short ./a ./b\n", r.do(pages+". -short"))
	require.Equal(t, flags+"^(TestNested)$ .\n", r.do(pages+"nested"))
	require.Empty(t, r.do(pages+"plain"))

	out, code := r.shell("cat .git/helper >>b/b_test.go; " + pages + ".")
	require.Equal(t, 1, code)
	require.Contains(t, out, "b/b_test.go: call needs.")
}

func TestOnlyTestFunctionsAreMarked(t *testing.T) {
	enterRoot(t)
	needs.Programs(t, "bash", "git")
	if err := exec.CommandContext(t.Context(), "git", "ls-files", "--error-unmatch", ".ci/pages").Run(); err != nil {
		needs.Missing(t, "this test needs a git checkout: %v", err)
	}
	out, err := exec.CommandContext(t.Context(), ".ci/pages", "--list").CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "tests/manual/manual_test.go TestPages\n")
}
