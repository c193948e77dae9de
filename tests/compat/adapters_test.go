package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReleasedAdapters(t *testing.T) {
	tree := func(t *testing.T, edit func(string) string) string {
		dir := t.TempDir()
		for name, text := range map[string]string{
			"go.mod":          "module " + modulePath + "\ngo 1.25",
			"idem.go":         "package idem",
			"internal/e/e.go": "package e; func Used(int) {}; func Spare() {}",
			"base/go.mod":     "module " + modulePath + "/base\ngo 1.25\nrequire " + modulePath + " v0.1.0",
			"base/base.go":    `package base; import "` + modulePath + `/internal/e"; func Open() { e.Used(1) }`,
			"top/go.mod":      "module " + modulePath + "/top\ngo 1.25\nrequire " + modulePath + " v0.1.0\nrequire " + modulePath + "/base v0.1.0",
			"top/top.go":      `package top; import "` + modulePath + `/base"; var Open = base.Open`,
		} {
			write(t, filepath.Join(dir, edit(name)), edit(text))
		}
		return dir
	}
	release := tree(t, strings.Clone)
	// Each change also updates the working tree's adapters, so that only the released ones can fail.
	testChanges(t, map[string]change{
		"unused name removed": {[]string{"; func Spare() {}", ""}, ""},
		"used name removed":   {[]string{"Used", "Needed"}, "undefined: e.Used"},
		"signature changed":   {[]string{"Used(int)", "Used(int, int)", "Used(1)", "Used(1, 2)"}, "not enough arguments in call to e.Used"},
		"package moved":       {[]string{"internal/e", "internal/moved/e"}, "v1 adapter base :: base.go:1:"},
	}, func(t *testing.T, edit func(string) string) []string {
		found, err := compileAdapters(tree(t, edit), release)
		require.NoError(t, err)
		return judge("v1", found, nil, true)
	})
}
