package change

import (
	"fmt"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/inspect/resolve"
	"github.com/idembolt/idem/internal/platform/proc"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// freeing tries to delete a record, and returns what it reported.
type freeing func(t *testing.T, a *app.App, rec idem.Record) string

func freeByLibrary(rejection error, free func(*testing.T, *idem.Guard, idem.Record) error) freeing {
	return func(t *testing.T, a *app.App, rec idem.Record) string {
		s, err := idem.OpenBoltStore(t.Context(), a.Flags.DB, idem.Internal.Visitor(idem.BoltConfig{}))
		require.NoError(t, err)
		defer func() { require.NoError(t, s.Close()) }()
		g, err := idem.New(s)
		require.NoError(t, err)
		if err = free(t, g, rec); err != nil {
			require.ErrorIs(t, err, rejection)
		}
		return fmt.Sprint(err)
	}
}

func freeByPurge(byKey, force bool) freeing {
	return func(t *testing.T, a *app.App, rec idem.Record) string {
		c, args := newTestPurge(a), []string(nil)
		if byKey {
			c.filter.Prefix, args = "", []string{rec.Key.String()}
		}
		if force {
			c.includeProcessing, c.confirm = true, "idem.db"
		}
		if err := c.run(t.Context(), args); byKey && countRecords(t, a) > 0 {
			require.Equal(t, app.ExitPartial, a.Report(t.Context(), err))
		} else {
			require.NoError(t, err)
		}
		return fmt.Sprint(a.Err)
	}
}

func TestSurvivorKeepsItsKey(t *testing.T) {
	needs.Programs(t, "sleep")
	t.Parallel()
	ways := map[string]freeing{
		"settle": freeByLibrary(idem.ErrNotInterrupted, func(t *testing.T, g *idem.Guard, rec idem.Record) error {
			_, err := g.Settle(t.Context(), rec.Key, idem.NotDone(), "checked")
			return err
		}),
		"remove": freeByLibrary(idem.ErrNotInterrupted, func(t *testing.T, g *idem.Guard, rec idem.Record) error {
			_, err := resolve.Remove(t.Context(), g.Store(), resolve.Target{Key: rec.Key, Version: rec.Version})
			return err
		}),
		"forget": freeByLibrary(idem.ErrInProgress, func(t *testing.T, g *idem.Guard, rec idem.Record) error {
			return g.Forget(t.Context(), rec.Key)
		}),
		"purge a key":    freeByPurge(true, false),
		"purge a prefix": freeByPurge(false, false),
	}
	for name, free := range ways {
		for state, note := range map[idem.State]string{idem.Interrupted: "", idem.Processing: "", idem.Failed: "resolved: checked"} {
			t.Run(name+"/"+state.String(), func(t *testing.T) {
				needs.Time(t)
				t.Parallel()
				a, rec, worker := withSurvivor(t, state, note)
				require.Contains(t, free(t, a, rec), fmt.Sprintf("process %d ", worker.Process.Pid))
				require.EqualValues(t, 1, countRecords(t, a))

				require.NoError(t, worker.Process.Kill())
				require.Error(t, worker.Wait())
				free(t, a, rec)
				require.Zero(t, countRecords(t, a))
			})
		}
		if name != "settle" { // which takes no finished record
			t.Run(name+"/a completed command may leave a daemon", func(t *testing.T) {
				t.Parallel()
				a, rec, _ := withSurvivor(t, idem.Completed, "")
				free(t, a, rec)
				require.Zero(t, countRecords(t, a))
			})
		}
	}
	t.Run("purge --include-processing", func(t *testing.T) {
		t.Parallel()
		a, rec, _ := withSurvivor(t, idem.Interrupted, "")
		freeByPurge(true, true)(t, a, rec)
		require.Zero(t, countRecords(t, a))
	})
}

// withSurvivor returns a store with the record of a command, of which a process is running.
func withSurvivor(t *testing.T, state idem.State, note string) (*app.App, idem.Record, *exec.Cmd) {
	t.Helper()
	a, _ := newTestApp(t, 0)
	s, err := idem.OpenBoltStore(t.Context(), a.Flags.DB, idem.Internal.Visitor(idem.BoltConfig{}))
	require.NoError(t, err)
	rec := testRecord(s, t.TempDir()) // unique on the machine
	rec.Kind, rec.State, rec.Note, rec.OnInterrupted = kind.Run, state, note, idem.RecoveryRerun
	rec.Fingerprint, err = idem.NewFingerprint(make([]byte, 32), idem.Parts{{Name: "argv", Data: []byte("sleep")}})
	require.NoError(t, err)
	if state == idem.Processing {
		rec.LeaseUntil = rec.StartedAt.Add(-time.Minute)
	}
	rec, err = s.Create(t.Context(), rec)
	require.NoError(t, err)
	require.NoError(t, s.Close())

	worker, mark := exec.CommandContext(t.Context(), "sleep", "600"), proc.Mark(rec.Owner, rec.Key.String())
	worker.Env = []string{mark}
	require.NoError(t, worker.Start())
	t.Cleanup(func() { _ = worker.Wait() })
	require.Eventually(t, func() bool { return proc.Marked(mark) != nil }, time.Minute, time.Millisecond)
	return a, rec, worker
}
