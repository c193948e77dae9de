//go:build unix

package repo_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// pinnedRepository creates a root module, idemrpc, which pins the root by commit, and a command that pins idemrpc by tag.
const pinnedRepository = `
	root=github.com/idembolt/idem
	put() { mkdir -p "$(dirname "$1")"; printf '%b\n' "${2:-package p}" >>"$1"; }
	commit() { git add -A; git -c user.name=test -c user.email=test@example.com commit -qm test; }
	git init -q
	mkdir .ci; cp "$0" .ci
	put go.mod "module $root\ngo 1.25"
	put idem.go 'package p\nimport _ "embed"\n//go:embed page.html\nvar page string'
	put page.html; put old.go
	commit
	put idemrpc/go.mod "module $root/idemrpc\ngo 1.25\nrequire $root v0.0.0-20260101000000-$(git rev-parse --short=12 HEAD)"
	put idemrpc/go.work "go 1.25\nuse .\nreplace $root => ../"
	put idemrpc/rpc.go
	put cmd/idemctl/cluster/go.mod "module cluster\nrequire $root/idemrpc v1.2.3"
	commit
	git tag --no-sign idemrpc/v1.2.3
`

func TestCheckPins(t *testing.T) {
	enterRoot(t)
	needs.Programs(t, "bash", "git", "go")
	script, err := filepath.Abs(".ci/check-pins")
	require.NoError(t, err)
	for name, c := range map[string]struct{ change, want string }{
		"no library code": {"put a_test.go; put README.md; put internal/testkit/a.go; put idemrpc/testdata/a.go; put cmd/idemctl/cluster/a.go", ""},
		"new file":        {"put internal/a/a.go; commit", `idem v0\S+ lacks .* internal/a/a.go`},
		"removed file":    {"rm old.go", "old.go"},
		"embedded file":   {"put page.html", "page.html"},
		"requirements":    {"put go.mod '// changed'", "go.mod"},
		"nested module":   {"put idemrpc/a.go", `^\S+/idemrpc v1.2.3 lacks .* idemrpc/a.go`},
		"unknown version": {"git tag -d idemrpc/v1.2.3", "not in the history"},
	} {
		t.Run(name, func(t *testing.T) {
			cmd := exec.CommandContext(t.Context(), "bash", "-euc", pinnedRepository+c.change+"; git add -A; .ci/check-pins", script)
			cmd.Dir = t.TempDir()
			cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir(), "GOPROXY=off"}
			out, err := cmd.CombinedOutput()
			if c.want == "" {
				require.NoError(t, err, "%s", out)
				return
			}
			require.Error(t, err)
			require.Regexp(t, c.want, string(out))
			require.Contains(t, string(out), "Run .ci/pin")
		})
	}
}

// releasablePages adds the scripts and the pages that .ci/pin needs to pinnedRepository. $1 and $2 are the installation commands.
const releasablePages = `
	cp "${0%/*}/release-notes" .ci
	git branch -M main; git config user.name test; git config user.email test@example.com
	put CHANGELOG.md '## v1.3.0\n- New.'; put docs/upgrading.md
	for page in README.md README.zh-CN.md docs/quickstart.md docs/zh/quickstart.md; do put $page "$1 $2"; done
`

func TestPinChecksInstallCommands(t *testing.T) {
	enterRoot(t)
	needs.Programs(t, "bash", "git", "perl", "tsort")
	script, err := filepath.Abs(".ci/pin")
	require.NoError(t, err)
	const get, install = "`go get github.com/idembolt/idem`", "`go install github.com/idembolt/idem/cmd/idemctl@latest`"
	for name, c := range map[string]struct{ change, want string }{
		"ready":         {":", ""},
		"no go get":     {`echo "$2" >README.md`, "README.md lacks " + get},
		"no go install": {`echo "$1" >README.zh-CN.md`, "README.zh-CN.md lacks " + install},
		"neither":       {": >docs/zh/quickstart.md", "docs/zh/quickstart.md lacks"},
		"after a block": {"printf '```sh\\n```\\n%s\\n' \"$*\" >docs/quickstart.md", "docs/quickstart.md lacks"},
	} {
		t.Run(name, func(t *testing.T) {
			commands := pinnedRepository + releasablePages + c.change + "; commit; trap 'git tag >.git/listed' EXIT; .ci/pin v1.3.0"
			cmd := exec.CommandContext(t.Context(), "bash", "-euc", commands, script, get, install)
			cmd.Dir = t.TempDir()
			cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir()}
			out, pinErr := cmd.CombinedOutput()
			tags, err := os.ReadFile(filepath.Join(cmd.Dir, ".git/listed"))
			require.NoError(t, err, "%s", out)
			if c.want == "" {
				require.NoError(t, pinErr, "%s", out)
				require.Contains(t, string(tags), "idemrpc/v1.3.0\nv1.3.0\n")
				return
			}
			require.Error(t, pinErr)
			require.Contains(t, string(out), c.want)
			require.NotContains(t, string(tags), "v1.3.0")
		})
	}
}
