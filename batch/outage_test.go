package batch_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
)

func TestUnknownOutcomesInARowStopTheBatch(t *testing.T) {
	unknown := func(_ context.Context, id string) error {
		if id == "3" {
			return errBusy
		}
		return idem.Unknown(errBusy)
	}
	notDone := idem.Reconcile(func(context.Context, idem.Record) (idem.Verdict, error) { return idem.NotDone(), nil })
	for name, c := range map[string]struct {
		work func(context.Context, string) error
		opts []batch.Option
		runs int
	}{
		"by default":    {work: unknown, runs: 11},
		"no limit":      {work: unknown, opts: []batch.Option{batch.MaxFailures(0)}, runs: 30},
		"a later limit": {work: unknown, opts: []batch.Option{batch.MaxFailures(20)}, runs: 20},
		"Rerun":         {work: unknown, opts: []batch.Option{batch.With(idem.WithRecovery(idem.Rerun()))}, runs: 30},
		"Reconcile":     {work: unknown, opts: []batch.Option{batch.With(idem.WithRecovery(notDone))}, runs: 30},
		"some successes": {runs: 30, work: func(ctx context.Context, id string) error {
			if strings.HasSuffix(id, "9") {
				return nil
			}
			return unknown(ctx, id)
		}},
	} {
		j := newJob(t)
		j.work = c.work
		_, err := j.run(numbers(30), c.opts...)
		require.ErrorIs(t, err, batch.ErrIncomplete, name)
		require.Len(t, j.ran, c.runs, name)
	}
}

func TestEarlierInterruptionsDoNotStopTheBatch(t *testing.T) {
	j := newJob(t)
	j.work = func(context.Context, string) error { return idem.Unknown(errBusy) }
	j.expect("10 items: 10 interrupted", errBusy, numbers(12))
	j.work = nil
	j.expect("12 items: 2 completed, 10 interrupted", idem.ErrInterrupted, numbers(12))
}

func TestGivingUpSparesOutagesAndSteps(t *testing.T) {
	j := newJob(t)
	j.work = func(ctx context.Context, id string) error {
		switch a, _ := idem.AttemptFrom(ctx); id {
		case "a":
			return idem.Retryable(errBusy)
		case "b":
			_, err := idem.Step(ctx, a, "ticket", func(context.Context) (int, error) { return 0, nil })
			require.NoError(t, err)
		}
		return errBusy
	}
	require.Equal(t, abc, j.expect("3 items: 3 failed", errBusy, abc, batch.GiveUpAfter(1)))
	require.Equal(t, abc[:2], j.expect("3 items: 3 failed", batch.ErrIncomplete, abc, batch.GiveUpAfter(1)))
}

func TestMeaningOfTheErrorForAnEnclosingJob(t *testing.T) {
	permanent, unknown := idem.Permanent(errBusy), idem.Unknown(errBusy)
	reporting := func(err error) batch.Option {
		return batch.OnItem(func(batch.Item[string, string]) error { return err })
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for name, c := range map[string]struct {
		errs map[string]error
		opt  batch.Option
		want idem.Outcome
	}{
		"an interrupted item":     {map[string]error{"a": unknown}, batch.Workers(1), idem.OutcomeNothing},
		"only permanent failures": {map[string]error{"a": permanent, "c": permanent}, batch.Workers(1), idem.OutcomePermanent},
		"a plain failure too":     {map[string]error{"a": permanent, "c": errBusy}, batch.Workers(1), idem.OutcomeNothing},
		"items remain":            {map[string]error{"a": permanent}, batch.Limit(2), idem.OutcomeNothing},
		"a stop":                  {nil, batch.Abort(ended), idem.OutcomeNothing},
		"OnItem, plain":           {map[string]error{"a": unknown}, reporting(errBusy), idem.OutcomeNothing},
		"OnItem, a timeout":       {map[string]error{"a": errBusy}, reporting(context.DeadlineExceeded), idem.OutcomeUnknown},
		"OnItem, permanent":       {map[string]error{"a": errBusy}, reporting(permanent), idem.OutcomePermanent},
	} {
		j := newJob(t)
		j.failWith(c.errs)
		_, err := idem.Do(t.Context(), j.guard, idem.Key{Scope: "job", ID: "1"}, nil, func(ctx context.Context, a *idem.Attempt) (int, error) {
			_, err := j.runOn(ctx, slices.Values([]string{"a", "a", "b", "c"}), c.opt)
			require.Equal(t, c.want, a.Outcome(err), name)
			return 0, err
		})
		require.Error(t, err, name)
	}
}
