package change

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/internal/stores/bulk"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// newTestApp is an app on a new store with count completed records.
func newTestApp(t *testing.T, count int) (*app.App, *bytes.Buffer) {
	t.Helper()
	a := &app.App{In: strings.NewReader(""), Out: &bytes.Buffer{}, Getenv: func(string) string { return "" }, Started: true}
	errOut := &bytes.Buffer{}
	a.Err = errOut
	a.Flags.DB = filepath.Join(needs.SocketDir(t), "idem.db")
	s, err := idem.OpenBoltStore(t.Context(), a.Flags.DB, idem.Internal.Visitor(idem.BoltConfig{}))
	require.NoError(t, err)
	errs := make([]error, count)
	var writers sync.WaitGroup
	for i := range count {
		writers.Go(func() { _, errs[i] = s.Create(t.Context(), testRecord(s, fmt.Sprintf("%04d", i))) })
	}
	writers.Wait()
	require.NoError(t, errors.Join(append(errs, s.Close())...))
	return a, errOut
}

func testRecord(s app.Store, id string) idem.Record {
	now := s.Now()
	return idem.Record{
		Key: idem.Key{Scope: "charge", ID: id}, State: idem.Completed, Kind: "func", Owner: "r:gone#1", Attempt: 1,
		CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: now.Add(time.Hour),
	}
}

func newTestPurge(a *app.App) *purgeCommand {
	return &purgeCommand{selection: selection{App: a, filter: records.Filter{Selector: selector.Selector{Prefix: "charge/"}}, yes: true}}
}

func countRecords(t *testing.T, a *app.App) int64 {
	t.Helper()
	r, err := records.NewReader(t.Context(), a)
	require.NoError(t, err)
	return r.Info.Records
}

// fuse is a context that a signal ends once it has been asked often enough.
type fuse struct {
	context.Context
	cancel context.CancelCauseFunc
	left   atomic.Int64
}

func newFuse(ctx context.Context, asks int64) *fuse {
	inner, cancel := context.WithCancelCause(ctx)
	f := &fuse{Context: inner, cancel: cancel}
	f.left.Store(asks)
	return f
}

func (f *fuse) Err() error {
	if f.left.Add(-1) < 0 {
		f.cancel(&app.SignalError{Signal: syscall.SIGINT})
	}
	return f.Context.Err()
}

// TestPurgeStops interrupts a purge in its second window: it says how far it has come,
// what is deleted stays so, and the rest is there for the next time.
func TestPurgeStops(t *testing.T) {
	t.Parallel()
	const count = 3 * bulk.WritesAtOnce
	a, errOut := newTestApp(t, count)
	// A deletion asks twice: when it is handed out and when the store takes it.
	ctx := newFuse(t.Context(), 3*bulk.WritesAtOnce)
	err := newTestPurge(a).run(ctx, nil)
	require.Equal(t, app.ExitInterrupt, a.Report(ctx, err))
	require.Regexp(t, `^idemctl: stopped after [\d,]+ of 1,536; run it again to continue\n$`, errOut.String())
	left := countRecords(t, a)
	require.Positive(t, left)
	require.Contains(t, errOut.String(), human.Count(count-left))

	require.NoError(t, newTestPurge(a).run(t.Context(), nil))
	require.Zero(t, countRecords(t, a))
}

// TestPurgeLeavesChangedRecords changes and adds records between the preview
// and the deletion.
func TestPurgeLeavesChangedRecords(t *testing.T) {
	t.Parallel()
	a, errOut := newTestApp(t, 3)
	c := newTestPurge(a)
	plan, err := c.preview(t.Context(), app.Printer{})
	require.NoError(t, err)
	require.Equal(t, 3, plan.Matched)

	s, err := idem.OpenBoltStore(t.Context(), a.Flags.DB, idem.Internal.Visitor(idem.BoltConfig{}))
	require.NoError(t, err)
	rec, err := s.Get(t.Context(), idem.Key{Scope: "charge", ID: "0001"})
	require.NoError(t, err)
	_, err = s.Swap(t.Context(), rec.Version, rec)
	require.NoError(t, err)
	_, err = s.Create(t.Context(), testRecord(s, "new"))
	require.NoError(t, err)
	require.NoError(t, s.Close())

	require.NoError(t, c.delete(t.Context(), plan))
	require.Equal(t, 2, plan.Deleted)
	require.Equal(t, 1, plan.Changed)
	require.EqualValues(t, 2, countRecords(t, a))
	require.Equal(t, app.ExitPartial, a.Report(t.Context(), plan.err()))
	require.Contains(t, errOut.String(), "1 record was changed concurrently and skipped")
}

// TestPurgeLeavesWhatBecomesOld: a record that was too young when the purge was agreed to stays.
func TestPurgeLeavesWhatBecomesOld(t *testing.T) {
	t.Parallel()
	a, _ := newTestApp(t, 0)
	s, err := idem.OpenBoltStore(t.Context(), a.Flags.DB, idem.Internal.Visitor(idem.BoltConfig{}))
	require.NoError(t, err)
	for id, age := range map[string]time.Duration{"old": time.Hour, "young": 2 * time.Minute} {
		rec := testRecord(s, id)
		then := rec.CreatedAt.Add(-age)
		rec.CreatedAt, rec.StartedAt, rec.UpdatedAt = then, then, then
		_, err := s.Create(t.Context(), rec)
		require.NoError(t, err)
	}
	require.NoError(t, s.Close())
	c := newTestPurge(a)
	require.NoError(t, app.NewCutoffFlag(&c.filter.OlderThan).Set("1m"))
	plan, err := c.preview(t.Context(), app.Printer{})
	require.NoError(t, err)
	plan.now = plan.now.Add(-90 * time.Second) // it was asked then
	plan.only = c.filter.SparingAt(plan.now, 0)
	require.NoError(t, c.delete(t.Context(), plan))
	require.Equal(t, 1, plan.Deleted)
	require.EqualValues(t, 1, countRecords(t, a))
}

func TestPurgeAsks(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name, answer string
		includeLive  bool
		agreed       bool
	}{
		{"yes", "y\n", false, true},
		{"no", "n\n", false, false},
		{"end of input", "", false, false},
		{"live by name", "idem.db\n", true, true},
		{"live by yes", "yes\n", true, false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			a, errOut := newTestApp(t, 2)
			a.In = strings.NewReader(tt.answer)
			c := newTestPurge(a)
			c.yes, c.includeProcessing = false, tt.includeLive
			plan, err := c.preview(t.Context(), app.Printer{})
			require.NoError(t, err)
			err = c.consent(t.Context(), plan)
			require.Contains(t, errOut.String(), "2 of 2 records in idem.db would be deleted")
			if tt.agreed {
				require.NoError(t, err)
				return
			}
			var refused *app.ExitError
			require.True(t, errors.As(err, &refused))
			require.Equal(t, app.ExitFailure, refused.Code)
		})
	}
}

// TestPurgeQuestionIsInterrupted: Ctrl-C ends a question that nobody answers.
func TestPurgeQuestionIsInterrupted(t *testing.T) {
	t.Parallel()
	for _, includeLive := range []bool{false, true} {
		a, errOut := newTestApp(t, 2)
		in, typed := io.Pipe()
		t.Cleanup(func() { _ = typed.Close() })
		a.In = in
		c := newTestPurge(a)
		c.yes, c.includeProcessing = false, includeLive
		plan, err := c.preview(t.Context(), app.Printer{})
		require.NoError(t, err)
		ctx, cancel := context.WithCancelCause(t.Context())
		cancel(&app.SignalError{Signal: syscall.SIGINT})
		require.Equal(t, app.ExitInterrupt, a.Report(ctx, c.consent(ctx, plan)))
		require.Contains(t, errOut.String(), "\nidemctl: stopped by interrupt: nothing was deleted\n")
		require.EqualValues(t, 2, countRecords(t, a))
	}
}

// TestToolsAreNoService makes sure that a purge does not count as time in which
// a service was up: the grace after downtime and the expiry of files that only
// commands use depend on it.
func TestToolsAreNoService(t *testing.T) {
	t.Parallel()
	a, _ := newTestApp(t, 1)
	require.NoError(t, newTestPurge(a).run(t.Context(), nil))
	r, err := records.NewReader(t.Context(), a)
	require.NoError(t, err)
	require.Zero(t, r.Info.GraceUntil)
}

func TestPurgeDeletesOnlyWhatTheBackupHolds(t *testing.T) {
	t.Parallel()
	a, _ := newTestApp(t, 3)
	c := newTestPurge(a)
	c.backup = filepath.Join(t.TempDir(), "backup.jsonl")
	plan, err := c.preview(t.Context(), app.Printer{})
	require.NoError(t, err)
	plan.running[idem.Key{Scope: "charge", ID: "0001"}] = true // keeps it out of the backup
	require.NoError(t, c.writeBackup(t.Context(), plan))
	require.ErrorContains(t, c.writeBackup(t.Context(), plan), "never overwritten", "it appeared during the prompt")

	clear(plan.running)
	require.NoError(t, c.delete(t.Context(), plan))
	require.Equal(t, 1, plan.Changed)
	require.EqualValues(t, 1, countRecords(t, a))
}
