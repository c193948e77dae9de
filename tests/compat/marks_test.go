//go:build unix

package main

import (
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// rowsFile is a store that testdata/rows.go uses.
type rowsFile struct{ sharedFile }

func (f rowsFile) run(program string, args ...string) string {
	out, err := f.command(program, args...).CombinedOutput()
	require.NoError(f, err, "%v: %s", args, out)
	return string(out)
}

// owners returns the owner of the record of each kind.
func (f rowsFile) owners(program string) map[string]string {
	owners := map[string]string{}
	for _, line := range strings.Fields(f.run(program, "owners")) {
		kind, owner, _ := strings.Cut(line, "=")
		owners[kind] = owner
	}
	return owners
}

// The newest release and the working tree take turns with marked records, and both keep the marks.
func TestNewestReleaseKeepsWriteMarks(t *testing.T) {
	tree := unpackNewestRelease(t)
	released, current := buildTestdata(t, tree, "rows"), buildTestdata(t, "../..", "rows")
	idemctls := map[string]string{"the release": buildTree(t, tree), "the working tree": buildTree(t, "../..")}

	marked := func(t *testing.T) (rowsFile, map[string]string) {
		f := rowsFile{sharedFile{t, t.TempDir()}}
		require.Equal(t, "sold 1, applied true, allowed true", f.run(current, "moving", "1"))
		owners := f.owners(released)
		for _, kind := range []string{"table", "table.unique", "fsm", "debounce"} {
			require.Regexp(t, "^w:.", owners[kind], kind)
		}
		return f, owners
	}

	t.Run("updates", func(t *testing.T) {
		f, before := marked(t)
		for i, program := range []string{released, current, released} {
			turn := strconv.Itoa(i + 2)
			require.Equal(t, "sold "+turn+", applied true, allowed false", f.run(program, "moving", turn))
			after := f.owners(current)
			for _, kind := range []string{"table", "fsm", "debounce"} { // each value has a new index record
				require.Contains(t, after[kind], strings.TrimPrefix(before[kind], "w:"), kind)
			}
			before = after
		}
	})
	for from, exporter := range idemctls {
		for to, importer := range idemctls {
			t.Run("export from "+from+" to "+to, func(t *testing.T) {
				f, owners := marked(t)
				export := filepath.Join(f.dir, "export.jsonl")
				f.run(exporter, "export", export, "--with-secret")
				imported := rowsFile{sharedFile{t, t.TempDir()}}
				imported.run(importer, "import", export)
				imported.run(importer, "check")
				require.Equal(t, owners, imported.owners(current))
				require.Equal(t, "sold 2, applied true, allowed false", imported.run(released, "plain", "2"))
			})
		}
	}
}
