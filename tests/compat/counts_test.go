//go:build unix

package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	batchItems  = 80 // of testdata/batch.go; too many for the header page
	sectorBytes = 512
)

// programs are built from one tree.
type programs struct{ idemctl, batch string }

func buildPrograms(t *testing.T, tree string) programs {
	return programs{buildTree(t, tree), buildTestdata(t, tree, "batch")}
}

func buildTestdata(t *testing.T, tree, name string) string {
	binary := filepath.Join(t.TempDir(), name)
	source, err := filepath.Abs("testdata/" + name + ".go")
	require.NoError(t, err)
	_, err = output(tree, "go", "build", "-buildvcs=false", "-ldflags=-s", "-o", binary, source)
	require.NoError(t, err)
	return binary
}

// batchFile is a store with one completed batch.
type batchFile struct{ sharedFile }

func newBatchFile(t *testing.T, image []byte) batchFile {
	f := batchFile{sharedFile{t, t.TempDir()}}
	if image != nil {
		require.NoError(t, os.WriteFile(filepath.Join(f.dir, "idem.db"), image, 0o600))
	}
	return f
}

func (f batchFile) image() []byte {
	image, err := os.ReadFile(filepath.Join(f.dir, "idem.db"))
	require.NoError(f, err)
	return image
}

func (f batchFile) runBatch(p programs, store string, wantRan int) {
	out, err := f.command(p.batch, store).CombinedOutput()
	require.NoError(f, err, "%s", out)
	require.Equal(f, strconv.Itoa(wantRan), string(out))
}

func (f batchFile) replays(idemctl string) int {
	out, err := f.command(idemctl, "stats", "-o", "json").Output()
	require.NoError(f, err)
	var stats struct{ Replays int }
	require.NoError(f, json.Unmarshal(out, &stats))
	return stats.Replays
}

// crashStates returns what a power failure can leave of unsynced writes: every subset of the changed pages, and each page torn after its
// first changed sector.
func crashStates(before, after []byte) (states [][]byte) {
	size := os.Getpagesize()
	var changed []int
	for at := 0; at < len(after); at += size {
		if !bytes.Equal(before[at:at+size], after[at:at+size]) {
			changed = append(changed, at)
		}
	}
	for subset := range 1 << len(changed) {
		state := bytes.Clone(before)
		for i, at := range changed {
			if subset>>i&1 == 1 {
				copy(state[at:], after[at:at+size])
			}
		}
		states = append(states, state)
	}
	for _, page := range changed {
		state, at := bytes.Clone(after), page
		for before[at] == after[at] {
			at++
		}
		at += sectorBytes - at%sectorBytes
		copy(state[at:], before[at:page+size])
		states = append(states, state)
	}
	return states
}

// Whatever a crash leaves of appended replay counts, the baseline and the working tree miss at most those counts.
func TestCrashStatesOfAppendedCounts(t *testing.T) {
	current := buildPrograms(t, "../..")
	openers := map[string]programs{"working tree": current, "baseline": buildPrograms(t, unpackNewestRelease(t))}

	f := newBatchFile(t, nil)
	f.runBatch(current, "idem.db", batchItems)
	f.works(current.idemctl, "", "compact") // so that the file ends with its last page
	committed := f.image()
	f.runBatch(current, "idem.db", 0)
	first := f.image()
	f.runBatch(current, "idem.db", 0)
	after, headers, pagesEnd := f.image(), 2*os.Getpagesize(), len(committed)
	require.Len(t, after, len(first), "the file has grown with room to spare")
	require.Equal(t, committed[headers:], after[headers:pagesEnd], "the counts are only appended")
	require.Equal(t, 2*batchItems, f.replays(current.idemctl))

	// The first appendix can also be lost after the second was written, and an interrupted commit leaves its pages in the place of both.
	firstLost, overwritten := bytes.Clone(after), bytes.Clone(after)
	clear(firstLost[pagesEnd:len(bytes.TrimRight(first, "\x00"))])
	copy(overwritten[pagesEnd:], committed[headers:])
	grown := slices.Concat(committed, make([]byte, len(first)-pagesEnd))
	states := slices.Concat(crashStates(grown, first), crashStates(first, after), [][]byte{firstLost, overwritten, after[:pagesEnd]})
	t.Log(len(states), "states")

	for name, opener := range openers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for _, state := range states {
				f := newBatchFile(t, state)
				f.works(opener.idemctl, "", "check")
				f.runBatch(opener, "idem.db", 0)
				f.works(opener.idemctl, "new", job("new", "")...)
				f.works(current.idemctl, "", "check")
				require.InDelta(t, 2*batchItems, f.replays(current.idemctl), batchItems, "the last batch is counted, and none twice")
			}

			// Without headers, salvage searches the whole file for pages.
			var reports []string
			for _, tail := range [][]byte{after[pagesEnd:], make([]byte, len(after)-pagesEnd)} {
				f := newBatchFile(t, slices.Concat(make([]byte, headers), after[headers:pagesEnd], tail))
				report, _ := f.command(opener.idemctl, "salvage", "saved.db").CombinedOutput() // the exit code reports the corruption
				reports = append(reports, strings.ReplaceAll(string(report), f.dir, ""))
				f.runBatch(opener, "saved.db", 0)
			}
			require.Equal(t, reports[1], reports[0])
		})
	}
}
