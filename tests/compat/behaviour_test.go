package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A miniature of this project. Only some of its tests are black-box tests.
var miniature = map[string]string{
	"go.mod":          "module " + modulePath + "\ngo 1.25",
	"internal/e/e.go": "package e; const Limit = 5",
	"idem.go": `package idem; import "` + modulePath + `/internal/e"; const secret = 1
		func Limit() int { return e.Limit }
		func Message() string { return "the key is in use: 409" }`,
	"export_test.go": "package idem; const Secret = secret",
	"inside_test.go": `package idem; import "testing"; func TestInside(t *testing.T) { _ = secret }`,
	"idem_test.go": `package idem_test
		import ("fmt"; "testing"; "testing/synctest"; "` + modulePath + `"; "` + modulePath + `/internal/e"; "` + modulePath + `/internal/kit")
		func TestLimit(t *testing.T) {
			t.Log("seed", 1); t.Logf("seed %d", 2)
			t.Run("default", func(t *testing.T) { kit.Same(t, 5, idem.Limit()) })
			if idem.Limit() > 9 { t.Error("too\nlarge") }
		}
		func TestBubble(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if idem.Limit() == 8 { go func() { select {} }(); t.Fatal("in a bubble") }
			})
		}
		func TestExported(t *testing.T) { _ = idem.Secret }
		func TestThroughKit(t *testing.T) { _ = kit.Limit() }
		type fixture struct{}
		func (fixture) limit() int { return e.Limit }
		func TestThroughMethod(t *testing.T) { _ = fixture{}.limit() }
		func Example() {
			fmt.Println(idem.Message())
			// Output: the key is in use: 409
		}`,
	"internal/kit/kit.go": `package kit; import ("testing"; "` + modulePath + `/internal/e")
		func Limit() int { return e.Limit }
		func Same(t *testing.T, a, b int) { if a != b { t.Error("got", b) } }`,
	"child/child_test.go": `package child_test; import ("testing"; "` + modulePath + `/internal/e")
		var ready int
		func TestMain(m *testing.M) { ready = e.Limit; m.Run() }
		func TestNeedsItsMain(t *testing.T) { _ = 1 / ready }`,
	"cmd/idemctl/main.go":      "package main; func main() {}",
	"cmd/idemctl/main_test.go": "package main; var _ = main",
}

func writeMiniature(t *testing.T, edit func(string) string) string {
	tree := t.TempDir()
	for name, text := range miniature {
		write(t, filepath.Join(tree, edit(name)), strings.ReplaceAll(edit(text), `"; "`, "\"\n\""))
	}
	return tree
}

func TestReleasedTests(t *testing.T) {
	release := writeMiniature(t, strings.Clone)
	testChanges(t, map[string]change{
		"internals renamed": {[]string{"secret", "hidden", "e.Limit", "e.Max", "const Limit", "const Max"}, ""},
		"internals moved":   {[]string{"internal/e", "internal/moved/e", "internal/kit", "internal/kittest", "idem.go", "merged.go"}, ""},
		"reworded":          {[]string{"is in use", "has an owner"}, ""},
		"default":           {[]string{"Limit = 5", "Limit = 6", "5, idem", "6, idem"}, ". TestLimit/default"},
		"number in a text":  {[]string{"409", "422"}, ". Example"},
		"function removed":  {[]string{"Message", "Text"}, "undefined: idem.Message"},
		"panic":             {[]string{"return e.Limit", "panic(e.Limit)"}, "ended its package"},
		"exit":              {[]string{"return e.Limit", "syscall.Exit(3); return e.Limit", "package idem; import \"git", "package idem; import \"syscall\"; import \"git"}, "did not finish"},
	}, func(t *testing.T, edit func(string) string) (report []string) {
		root := writeMiniature(t, edit)
		_, err := output(root, "git", "init")
		require.NoError(t, err)
		found, err := runReleasedTests(root, "v1", release, everyTest)
		if err != nil {
			return []string{err.Error()}
		}
		return judge("v1", found, nil, true)
	})
}

func TestExcuseMatchesOneFailure(t *testing.T) {
	known, err := parseAccepted(`v1 \. TestLimit/default :: kit.go:\d+: got (6|10) => corrected: 5 was too few`, "", []string{"v1"})
	require.NoError(t, err)
	release := writeMiniature(t, strings.Clone)
	testChanges(t, map[string]change{
		"expected failure":     {[]string{"Limit = 5", "Limit = 6"}, ""},
		"same line, new value": {[]string{"Limit = 5", "Limit = 7"}, ". TestLimit/default :: kit.go:4: got 7"},
		"failure in a bubble":  {[]string{"Limit = 5", "Limit = 8"}, ": in a bubble"},
		"parent fails too":     {[]string{"Limit = 5", "Limit = 10"}, ": too large"},
	}, func(t *testing.T, edit func(string) string) []string {
		root := writeMiniature(t, edit)
		_, err := output(root, "git", "init")
		require.NoError(t, err)
		found, err := runReleasedTests(root, "v1", release, everyTest)
		require.NoError(t, err)
		return judge("v1", found, known, true)
	})
}

func TestOlderReleasesRunOnlyExamples(t *testing.T) {
	releases := []string{"v1", "v2", "v3"}
	require.Equal(t, everyTest, suiteOf("v2", releases))
	root := writeMiniature(t, strings.NewReplacer("Limit = 5", "Limit = 6", "409", "422").Replace)
	_, err := output(root, "git", "init")
	require.NoError(t, err)
	found, err := runReleasedTests(root, "v1", writeMiniature(t, strings.Clone), suiteOf("v1", releases))
	require.NoError(t, err)
	require.Len(t, found, 1)
	require.Equal(t, ". Example :: prints the key is in use: 422", found[0].String())
}

func TestFailureOfAnAssertion(t *testing.T) {
	found := failures("p T", "=== RUN   T\n    value.go:586: \n        \tError Trace:\treflect/value.go:586\n        \t\t/tmp/1/a_test.go:7\n"+
		"        \tError:      \tNot equal: \n        \t            \texpected: 500\n        \t            \tactual  : 201\n        \tTest:       \tT\n--- FAIL: T (0.01s)\n")
	require.Len(t, found, 1)
	require.Equal(t, "p T :: a_test.go:7: Not equal: expected: 500 actual : 201", found[0].String())
}

func TestScriptWording(t *testing.T) {
	// The lines with a minus are removed.
	script := `exec idemctl ls -o name
stdout '^a/1$'
-stderr '^1 record$'
cmp stdout names
exitcode 2 idemctl doctor
-[unix] ! stdout problem
-cmp stdout report
cmp log once
env IDEM_FORCE_TTY=80
exec idemctl ls
-stdout KEY
env IDEM_FORCE_TTY=
exec idemctl run --key a -- echo ran
stdout ran
-- names --
stderr is a name`
	var want []string
	for line := range strings.SplitSeq(script, "\n") {
		if strings.HasPrefix(line, "-") && !strings.HasPrefix(line, "--") {
			script, line = strings.Replace(script, line, line[1:], 1), ""
		}
		want = append(want, line)
	}
	require.Equal(t, strings.Join(want, "\n"), ignoreWordingInScript(script))
	require.Equal(t, `json a.json size=1 state="failed"`, ignoreWordingInScript(`json a.json size=1 'error="no luck"' state="failed"`))
}

func TestEachFailedLineOfAScriptIsADifference(t *testing.T) {
	r, err := readResults([]byte(`
		{"Action":"output","Package":"p","Test":"TestScripts/ls","Output":"  FAIL: testdata/script/ls.txtar:3: exit code 1\n"}
		{"Action":"output","Package":"p","Test":"TestScripts/ls","Output":"  FAIL: testdata/script/ls.txtar:9: no match\n"}
		{"Action":"fail","Package":"p","Test":"TestScripts/ls"}
		{"Action":"fail","Package":"p","Test":"TestScripts"}
		{"Action":"fail","Package":"p"}`))
	require.NoError(t, err)
	require.Equal(t, []difference{{name: "p TestScripts/ls:3", failure: "exit code 1"}, {name: "p TestScripts/ls:9", failure: "no match"}}, r.differences)
}
