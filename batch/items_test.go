package batch_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
)

// readBack returns the items of a scope as "ID STATUS".
func readBack(t *testing.T, g *idem.Guard, scope string, opts ...batch.Option) (found []string) {
	t.Helper()
	for it, err := range batch.Items[string](t.Context(), g, scope, opts...) {
		require.NoError(t, err)
		found = append(found, it.Key.ID+" "+string(it.Status))
	}
	return found
}

func TestItemsAgreeWithRunAndCounts(t *testing.T) {
	errDeclined := errors.New("declined")
	g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}), idem.WithError("declined", errDeclined))
	require.NoError(t, err)
	ends := map[string]error{"plain": errBusy, "permanent": idem.Permanent(errDeclined), "unknown": idem.Unknown(errBusy)}
	reported := map[string]batch.Status{}
	run := func(scope string, items ...string) {
		_, _ = batch.Run(t.Context(), g, scope, items, strings.ToLower, func(_ context.Context, id string) (string, error) {
			if id == "done" {
				require.Equal(t, []string{"done in progress"}, readBack(t, g, scope, batch.Only(batch.InProgress)))
			}
			return "result of " + id, ends[id]
		}, batch.Label(strings.ToUpper), batch.OnItem(func(it batch.Item[string, string]) error {
			reported[it.Key.ID] = it.Status
			return nil
		}))
	}
	run("s2", "other")
	run("s", "changed")
	run("s", "Changed", "done", "plain", "permanent", "unknown")

	items := map[string]batch.Stored[string]{}
	for it, err := range batch.Items[string](t.Context(), g, "s") {
		require.NoError(t, err)
		require.Equal(t, reported[it.Key.ID], it.Status, it.Key)
		require.Equal(t, strings.ToUpper(it.Key.ID), it.Label)
		items[it.Key.ID] = it
	}
	require.Len(t, items, 5)
	result, err := items["done"].Result()
	require.NoError(t, err)
	require.Equal(t, "result of done", result)
	for id, want := range map[string]error{"changed": idem.ErrMismatch, "permanent": errDeclined, "unknown": idem.ErrInterrupted} {
		_, err := items[id].Result()
		require.ErrorIs(t, err, want)
		require.Equal(t, err, items[id].Err)
	}
	require.ErrorIs(t, items["permanent"].Err, idem.ErrFailed)
	require.Equal(t, errors.New("busy"), items["plain"].Err)

	counts, err := g.Counts(t.Context(), "s")
	require.NoError(t, err)
	for status, want := range map[batch.Status]int64{batch.Completed: counts.Done, batch.Failed: counts.Failed, batch.Interrupted: counts.Interrupted} {
		require.Len(t, readBack(t, g, "s", batch.Only(status)), int(want), status)
	}
	require.Equal(t, []string{"done completed", "unknown interrupted"}, readBack(t, g, "s", batch.Only(batch.Interrupted, batch.Completed)))
}

func TestItemsCanBeSettledInTheLoop(t *testing.T) {
	for name, open := range map[string]func(string, ...idem.Option) (*idem.Guard, error){
		"file": idem.Open, "shared file": idem.OpenShared,
		"memory": func(string, ...idem.Option) (*idem.Guard, error) { return newGuard(), nil },
	} {
		t.Run(name, func(t *testing.T) {
			g, err := open(filepath.Join(t.TempDir(), "idem.db"))
			require.NoError(t, err)
			defer func() { require.NoError(t, g.Close()) }()
			_, err = batch.Run(t.Context(), g, "s", abc, itself, func(context.Context, string) (string, error) { return "", idem.Unknown(errBusy) })
			require.ErrorIs(t, err, batch.ErrIncomplete)
			verdicts := map[string]idem.Verdict{"a": idem.Done("found"), "b": idem.DoneNotKept(), "c": idem.NotDone()}
			for it, err := range batch.Items[string](t.Context(), g, "s", batch.Only(batch.Interrupted)) {
				require.NoError(t, err)
				_, err = g.Settle(t.Context(), it.Key, verdicts[it.Key.ID], "checked")
				require.NoError(t, err)
			}
			var results []string
			for it, err := range batch.Items[string](t.Context(), g, "s") {
				require.NoError(t, err)
				result, err := it.Result()
				results = append(results, fmt.Sprintln(it.Status, result, errors.Is(err, idem.ErrValueNotKept)))
			}
			require.Equal(t, []string{"completed found false\n", "completed  true\n"}, results)
		})
	}
}

func TestItemsOfAPeriod(t *testing.T) {
	inNights(t, func(t *testing.T, n *nightly) {
		today := batch.With(idem.WithOncePer("day", nil))
		require.NoError(t, n.run(t.Context(), "dump", "a", lasting(0), idem.WithOncePer("day", time.FixedZone("", 3600))))
		require.Equal(t, []string{"a completed"}, readBack(t, n.guard, "dump", today), "the period has begun in another zone")
		require.Empty(t, readBack(t, n.guard, "dump"))
		time.Sleep(day)
		require.Empty(t, readBack(t, n.guard, "dump", today))
		require.NoError(t, n.run(t.Context(), "dump", "b", lasting(0)))
		require.Equal(t, []string{"b completed"}, readBack(t, n.guard, "dump", today, batch.Workers(8)))
		require.Equal(t, []string{"a completed"}, readBack(t, n.guard, "dump@2000-01-01@_01:00"))
	})
}

// brokenScan finds a corrupt record, and then fails.
type brokenScan struct{ *idem.MemoryStore }

func (brokenScan) Scan(context.Context, idem.Query) iter.Seq2[idem.Record, error] {
	return func(yield func(idem.Record, error) bool) {
		_ = yield(idem.Record{Key: idem.Key{Scope: "s", ID: "a"}}, idem.ErrCorrupt) && yield(idem.Record{}, errBusy)
	}
}

func TestItemsReportErrors(t *testing.T) {
	g, err := idem.New(brokenScan{idem.NewMemoryStore(idem.MemoryConfig{})})
	require.NoError(t, err)
	errorsOf := func(g *idem.Guard, scope string, opts ...batch.Option) (errs []error) {
		for it, err := range batch.Items[string](t.Context(), g, scope, opts...) {
			errs = append(errs, it.Err, err)
		}
		return errs
	}
	errs := errorsOf(g, "s")
	require.Equal(t, []error{idem.ErrCorrupt, nil, nil}, errs[:3])
	require.ErrorIs(t, errs[3], errBusy)
	for _, err := range batch.Items[string](t.Context(), g, "s") {
		require.NoError(t, err)
		break // a further yield would panic
	}

	require.ErrorIs(t, errorsOf(nil, "s")[1], idem.ErrInvalidInput)
	require.ErrorIs(t, errorsOf(g, "")[1], idem.ErrInvalidKey)
	require.ErrorIs(t, errorsOf(g, "s", batch.Only(batch.Skipped))[1], idem.ErrInvalidInput)
	_, err = newJob(t).run(abc, batch.Only(batch.Failed))
	require.ErrorIs(t, err, idem.ErrInvalidInput)
}
