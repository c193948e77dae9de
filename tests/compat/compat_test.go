package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// change is an edit, as pairs for strings.NewReplacer, and what the report must then contain: "" if the edit is compatible.
type change struct {
	edit []string
	want string
}

func testChanges(t *testing.T, changes map[string]change, breaks func(t *testing.T, edit func(string) string) []string) {
	for name, c := range changes {
		t.Run(name, func(t *testing.T) {
			report := strings.Join(breaks(t, strings.NewReplacer(c.edit...).Replace), "\n")
			if c.want == "" {
				require.Empty(t, report)
			} else {
				require.Contains(t, report, c.want)
			}
		})
	}
}

func write(t *testing.T, file, text string) {
	require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o700))
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
}

func TestGoAPI(t *testing.T) {
	load := func(t *testing.T, edit func(string) string) api {
		tree := t.TempDir()
		for name, text := range map[string]string{
			"go.mod":             "module m.test\ngo 1.25",
			"m.go":               `package m; import "m.test/internal/item"; type Item = item.T; func Get(n int) (i Item) { return }`,
			"internal/item/t.go": "package item; type T struct{ Size int64 `json:\"size\"` }; func (T) Close() {}",
			"nested/go.mod":      "module m.test/nested\ngo 1.25",
			"nested/n.go":        "package nested; func Open() {}",
		} {
			write(t, filepath.Join(tree, edit(name)), edit(text))
		}
		loaded, err := loadAPI(tree)
		require.NoError(t, err)
		return loaded
	}
	released := load(t, strings.Clone)
	testChanges(t, map[string]change{
		"function added":    {[]string{"func Get", "func Put() {}; func Get"}, ""},
		"internal moved":    {[]string{"internal/item", "internal/engine/item"}, ""},
		"internal renamed":  {[]string{"item", "thing"}, ""},
		"moved and changed": {[]string{"internal/item", "internal/engine/item", "int64", "int32"}, "Item.Size is int64"},
		"alias redirected":  {[]string{"= item.T", "= *item.T"}, "Item is an alias of"},
		"method of alias":   {[]string{"Close", "Stop"}, "Item.Close"},
		"argument":          {[]string{"n int", "n uint"}, "Get: changed"},
		"JSON tag":          {[]string{`"size"`, `"bytes"`}, `"size" in JSON`},
		"nested function":   {[]string{"Open", "Dial"}, "nested: Open: removed"},
		"nested module":     {[]string{"nested", "other"}, "nested: removed"},
	}, func(t *testing.T, edit func(string) string) []string {
		current := load(t, edit)
		return append(released.brokenBy(current), released.facts().missingFrom(current.facts())...)
	})
}

func TestSteps(t *testing.T) {
	run := func(edit func(string) string) facts {
		s := surface{facts: make(facts)}
		s.addStep("ls", edit("5"), edit("5"), edit(`[{"state":"failed","size":1,"note":null,"error":"no luck"}]`), "")
		return s.facts
	}
	testChanges(t, map[string]change{
		"field added":   {[]string{`"size"`, `"new":1,"size"`}, ""},
		"reworded":      {[]string{"no luck", "declined"}, ""},
		"exit code":     {[]string{"5", "1"}, "exit code 5"},
		"null omitted":  {[]string{`"note":null,`, ""}, "$[].note exists"},
		"type":          {[]string{"1", `"1"`}, "$[].size is float64"},
		"state renamed": {[]string{"failed", "error"}, "$[].state = failed"},
		"trailing text": {[]string{"]", "]\nDone."}, "prints only JSON"},
	}, func(_ *testing.T, edit func(string) string) []string {
		return run(strings.Clone).missingFrom(run(edit))
	})
}

func TestAdminAPI(t *testing.T) {
	text, err := os.ReadFile("../../docs/admin-api.json")
	require.NoError(t, err)
	load := func(t *testing.T, text string) facts {
		f, file := make(facts), filepath.Join(t.TempDir(), "api.json")
		write(t, file, text)
		require.NoError(t, f.addOpenAPI(file))
		return f
	}
	testChanges(t, map[string]change{
		"schema renamed": {[]string{`Failure"`, `Problem"`}, ""},
		"route":          {[]string{"/v1/settle", "/v1/resolve"}, "post /v1/settle"},
		"parameter":      {[]string{`"prefix"`, `"start"`}, "query prefix"},
		"field":          {[]string{`"size_bytes"`, `"size"`}, ".size_bytes may be integer"},
	}, func(t *testing.T, edit func(string) string) []string {
		return load(t, string(text)).missingFrom(load(t, edit(string(text))))
	})
}
