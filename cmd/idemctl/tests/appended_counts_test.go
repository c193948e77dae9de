//go:build unix

package tests

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/cli"
)

const (
	countedKeys = 80 // their counts do not fit into the header page
	sectorBytes = 512
)

// countedFile is a shared store whose replay counts are appended to its last page.
type countedFile struct {
	*testing.T
	path string
}

func newCountedFile(t *testing.T, image []byte) countedFile {
	f := countedFile{t, filepath.Join(t.TempDir(), "idem.db")}
	if image != nil {
		require.NoError(t, os.WriteFile(f.path, image, 0o600))
	}
	return f
}

func (f countedFile) image() []byte {
	image, err := os.ReadFile(f.path)
	require.NoError(f, err)
	return image
}

// call calls n keys of a scope as a short program does, and returns how many of them ran.
func (f countedFile) call(scope string, n int) (ran int) {
	g, err := idem.OpenShared(f.path)
	require.NoError(f, err)
	for i := range n {
		result, err := idem.Do(f.Context(), g, idem.Key{Scope: scope, ID: strconv.Itoa(i)}, nil,
			func(context.Context, *idem.Attempt) (int, error) { ran++; return i, nil })
		require.NoError(f, err)
		require.Equal(f, i, result.Value)
	}
	require.NoError(f, g.Close())
	return ran
}

func (f countedFile) idemctl(args ...string) (printed string, code int) {
	var out strings.Builder
	a := &app.App{In: strings.NewReader(""), Out: &out, Err: &out, Getenv: func(string) string { return "" }}
	code = cli.RunApp(f.Context(), a, append([]string{"--db", f.path}, args...))
	return out.String(), code
}

func (f countedFile) succeeds(args ...string) string {
	printed, code := f.idemctl(args...)
	require.Zero(f, code, printed)
	return printed
}

func (f countedFile) replays() int {
	var stats struct{ Replays int }
	require.NoError(f, json.Unmarshal([]byte(f.succeeds("stats", "-o", "json")), &stats))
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

// Whatever a crash leaves of appended replay counts, the store misses at most those counts.
func TestCrashStatesOfAppendedCounts(t *testing.T) {
	t.Parallel()
	f := newCountedFile(t, nil)
	require.Equal(t, countedKeys, f.call("batch", countedKeys))
	f.succeeds("compact") // so that the file ends with its last page
	committed := f.image()
	require.Zero(t, f.call("batch", countedKeys))
	first := f.image()
	require.Zero(t, f.call("batch", countedKeys))
	after, headers, pagesEnd := f.image(), 2*os.Getpagesize(), len(committed)
	require.Len(t, after, len(first), "the file has grown with room to spare")
	require.Equal(t, committed[headers:], after[headers:pagesEnd], "the counts are only appended")
	require.Equal(t, 2*countedKeys, f.replays())

	// The first appendix can also be lost after the second was written, and an interrupted commit leaves its pages in the place of both.
	firstLost, overwritten := bytes.Clone(after), bytes.Clone(after)
	clear(firstLost[pagesEnd:len(bytes.TrimRight(first, "\x00"))])
	copy(overwritten[pagesEnd:], committed[headers:])
	grown := slices.Concat(committed, make([]byte, len(first)-pagesEnd))
	states := slices.Concat(crashStates(grown, first), crashStates(first, after), [][]byte{firstLost, overwritten, after[:pagesEnd]})
	for _, state := range states {
		f := newCountedFile(t, state)
		f.succeeds("check")
		require.Zero(t, f.call("batch", countedKeys))
		require.Equal(t, 1, f.call("new", 1))
		f.succeeds("check")
		require.InDelta(t, 2*countedKeys, f.replays(), countedKeys, "the last batch is counted, and none twice")
	}

	// Without headers, salvage searches the whole file for pages.
	var reports []string
	for _, tail := range [][]byte{after[pagesEnd:], make([]byte, len(after)-pagesEnd)} {
		f := newCountedFile(t, slices.Concat(make([]byte, headers), after[headers:pagesEnd], tail))
		saved := countedFile{t, f.path + ".saved"}
		report, _ := f.idemctl("salvage", saved.path) // the exit code reports the corruption
		reports = append(reports, strings.ReplaceAll(report, filepath.Dir(f.path), ""))
		require.Zero(t, saved.call("batch", countedKeys))
	}
	require.Equal(t, reports[1], reports[0])
}
