package repo_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// The folders of internal, by their side of the root package. docs/architecture.md describes them.
var (
	foldersBelow = []string{"convention", "core", "engine", "human", "input", "platform"}
	foldersAbove = []string{"inspect", "private", "protocol", "result", "schedule", "stores", "testkit"}
)

// folderOf returns the folder of internal that holds a package, or "".
func folderOf(dir string) string {
	rest, ok := strings.CutPrefix(dir, "internal/")
	if !ok {
		return ""
	}
	folder, _, _ := strings.Cut(rest, "/")
	return folder
}

// TestFoldersKeepTheirSide checks that the root package and the folders below it import only those
// folders. The compiler would accept an import of any package that does not itself need the root.
func TestFoldersKeepTheirSide(t *testing.T) {
	enterRoot(t)
	t.Parallel()
	isBelow := func(dir string) bool { return slices.Contains(foldersBelow, folderOf(dir)) }
	folders := make(map[string]bool)
	for dir, imports := range moduleImports(t) {
		if folder := folderOf(dir); folder != "" {
			folders[folder] = true
		}
		if dir != "." && !isBelow(dir) {
			continue
		}
		for imported := range imports {
			if imported != "bbolt" && !isBelow(imported) {
				t.Errorf("%s must not import %s, which is not below the root package", dir, imported)
			}
		}
	}
	assert.ElementsMatch(t, slices.Concat(foldersBelow, foldersAbove), slices.Collect(maps.Keys(folders)),
		"each folder of internal needs a side, here and in docs/architecture.md")
}
