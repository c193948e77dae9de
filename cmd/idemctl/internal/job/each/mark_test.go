package each

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/schedule"
)

// markingOfNoStore returns a marking whose every call to the store fails, and what it prints.
func markingOfNoStore(t *testing.T) (*marking, *bytes.Buffer) {
	t.Helper()
	path, said := filepath.Join(t.TempDir(), "idem.db"), new(bytes.Buffer)
	require.NoError(t, os.WriteFile(path, nil, 0o600))
	a := &app.App{Out: said, Err: said, Flags: app.GlobalFlags{DB: path}, Getenv: func(string) string { return "" }}
	t.Cleanup(func() { a.Close() })
	store, err := a.Open(t.Context(), app.Write)
	require.NoError(t, err)
	require.NoError(t, os.Remove(path))
	require.NoError(t, os.Mkdir(path, 0o700))
	v := &invocation{app: a, store: store, starting: t.Context(), report: newEachReport(a, "s", false)}
	return &marking{invocation: v, marker: &marker{}}, said
}

func TestMarkReportsAFailedSweep(t *testing.T) {
	t.Parallel()
	m, said := markingOfNoStore(t)
	marked := markedItem{item: item{id: "a"}, result: markResult{status: schedule.Marked, staleOutput: true}}
	require.Error(t, m.markWindow([]markedItem{marked}))
	m.conclude()
	require.Contains(t, said.String(), "the earlier output of marked items may take up space")
}

func TestMarkDoesNotTakeAFailedReadForProgress(t *testing.T) {
	t.Parallel()
	m, said := markingOfNoStore(t)
	rec := &idem.Record{Key: idem.Key{Scope: "s", ID: "a"}, State: idem.Interrupted, Version: 1}
	err := m.count(&markedItem{item: item{id: "a"}, result: markResult{status: schedule.Interrupted, unmarkable: rec}})
	require.Error(t, err)
	require.Empty(t, said.String())
}
