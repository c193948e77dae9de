package stored

import (
	"context"
	"errors"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/saga"
)

// halfDone returns the cases that stop after some of their steps and count the effects of resuming.
func halfDone() Cases {
	return Cases{"half-done-steps": halfDoneSteps, "half-undone-saga": halfUndoneSaga}
}

// effects lists the work that a case has performed in this run.
type effects struct {
	run   *Run
	fails string // while the store is being written
	done  []string
}

func (e *effects) perform(name string) error {
	if e.run.Writing && name == e.fails {
		return errWork
	}
	e.done = append(e.done, name)
	return nil
}

// step returns a step whose result is its name.
func (e *effects) step(name string) func(context.Context) (string, error) {
	return func(context.Context) (string, error) { return name, e.perform(name) }
}

// expect checks the effects since its last call. Unlike Observe, it also rejects a wrong answer of
// the release.
func (e *effects) expect(want ...string) {
	e.run.Helper()
	e.run.Observe("effects:", e.done)
	if !slices.Equal(e.done, want) {
		e.run.Errorf("the effects were %q, want %q", e.done, want)
	}
	e.done = nil
}

// halfDoneSteps finishes two of four steps, and later runs only the other two.
func halfDoneSteps(r *Run) {
	work := &effects{run: r, fails: "ship"}
	fulfil := func(ctx context.Context, a *idem.Attempt) ([]string, error) {
		var results []string
		for _, name := range []string{"reserve", "charge", "ship", "notify"} {
			result, err := idem.Step(ctx, a, name, work.step(name))
			if err != nil {
				return nil, err
			}
			results = append(results, result)
		}
		return results, nil
	}
	call := func() {
		res, err := idem.Do(r.Context(), r.Guard, r.Key, 1, fulfil)
		r.Observe(res.Value, res.Replayed, err)
	}
	call()
	if r.Writing {
		work.expect("reserve", "charge")
		return
	}
	work.expect("ship", "notify")
	call()
	work.expect()
}

// halfUndoneSaga finishes one of three compensations, and later runs only the other two. The step
// that failed would succeed by then, so a saga that lost its direction would go forward.
func halfUndoneSaga(r *Run) {
	work := &effects{run: r, fails: "undo hotel"}
	undo := func(_ context.Context, booked string) error { return work.perform("undo " + booked) }
	pay := func(context.Context) (string, error) {
		if r.Writing {
			return "", idem.Permanent(errWork)
		}
		return "paid", work.perform("pay")
	}
	book := saga.Func(func(ctx context.Context, s *saga.Saga) (string, error) {
		for _, name := range []string{"flight", "hotel", "car"} {
			_, err := saga.Step(ctx, s, name, work.step(name), undo)
			if err != nil {
				return "", err
			}
		}
		return saga.Step(ctx, s, "pay", pay, nil)
	})
	call := func() {
		res, err := idem.Do(r.Context(), r.Guard, r.Key, 1, book)
		r.Observe(res.Record.State, res.Record.Error, "failed:", errors.Is(err, idem.ErrFailed))
	}
	call()
	if r.Writing {
		work.expect("flight", "hotel", "car", "undo car")
		return
	}
	work.expect("undo hotel", "undo flight")
	call()
	work.expect()
}
