package stored

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/saga"
)

// unfinished returns the cases of keys without a result: for each kind of input, and for each
// place at which the name of a step can repeat.
func unfinished() Cases {
	ten, unique := *big.NewInt(10), []string{"reserve", "charge", "ship"}
	hidden := transfer[big.Int]{"shop", ten}
	cases := Cases{}
	for name, op := range map[string]operation{
		"plain":           {input: order{"a", 5, leapDay()}},
		"no-input":        {},
		"skipped-method":  {input: hidden},
		"compared":        {input: hidden, options: []idem.CallOption{idem.WithCompareFields("Amount")}},
		"ignored":         {input: hidden, options: []idem.CallOption{idem.WithIgnoreFields("To")}},
		"interface":       {input: map[string]any{"To": "shop", "Amount": ten}},
		"embedded-method": {input: dated{leapDay(), 10}},
		"competing":       {input: competing{price{10}, fee{1}, "shop"}},
		"unexported":      {input: private{"EUR", 10}},
		"not-utf8":        {input: transfer[int]{latin1Name, 10}},
	} {
		op.steps, op.finished = unique, 2
		first := op
		first.finished = 0
		cases["unfinished-"+name] = parts(Join(op.endings(), Cases{
			"interrupted-at-once": first.blocked(idem.Unknown(errWork), idem.ErrInterrupted),
			"rerun-at-once":       first.with(idem.WithPolicy(rerun())).with(idem.WithLossyJSON()).resumes(idem.Unknown(errWork)),
		}))
	}
	for name, op := range map[string]operation{
		"behind":       {steps: []string{"charge", "charge", "ship"}, finished: 2},
		"apart":        {steps: []string{"charge", "ship", "charge", "notify"}, finished: 3},
		"in-a-loop":    {steps: []string{"charge", "charge", "charge", "charge"}, finished: 2},
		"ahead":        {steps: []string{"charge", "charge", "ship"}, finished: 1},
		"another-name": {steps: []string{"charge", "charge", "ship", "ship"}, finished: 2},
	} {
		op.input, op.renames = 1, name == "ahead"
		cases["repeated-"+name] = retired(parts(op.endings()))
	}
	return cases
}

// parts runs several cases as one, each with a key below that of the whole.
func parts(cases Cases) func(*Run) {
	return func(r *Run) {
		named := Cases{}
		for name, c := range cases {
			named[r.Key.ID+"/"+name] = c
		}
		named.Within(r)
	}
}

// operation is work of several steps. The effect and the result of a step are its position and name.
type operation struct {
	input    any
	options  []idem.CallOption
	steps    []string
	finished int // the number of steps that succeed while the store is being written
	saga     bool
	renames  bool // the program has been upgraded: only its stored steps keep their names
}

// endings returns a case for each way in which the operation can stop, with plain steps and as a saga.
func (op operation) endings() Cases {
	whole, booking, rerunning := op, op, idem.WithPolicy(rerun())
	whole.finished, booking.saga = len(op.steps), true
	unknown := idem.Unknown(errWork)
	return Cases{
		"completed":        whole.resumes(nil),
		"resumable":        op.resumes(errWork),
		"rerun":            op.with(rerunning).resumes(unknown),
		"interrupted":      op.blocked(unknown, idem.ErrInterrupted),
		"timed-out":        op.blocked(context.DeadlineExceeded, idem.ErrInterrupted),
		"failed":           op.blocked(idem.Permanent(errWork), idem.ErrFailed),
		"saga-resumable":   booking.resumes(errWork),
		"saga-rerun":       booking.with(rerunning).resumes(unknown),
		"saga-interrupted": booking.blocked(unknown, idem.ErrInterrupted),
		"saga-turns-later": booking.turnsLater,
		"saga-turned":      booking.undoes(0),
		"saga-undoing":     booking.undoes(op.finished - 1),
		"saga-undone":      booking.undoes(op.finished),
	}
}

func (op operation) with(option idem.CallOption) operation {
	op.options = append(slices.Clone(op.options), option)
	return op
}

// effects returns those of all steps, in their order.
func (op operation) effects() []string {
	all := make([]string, len(op.steps))
	for i, name := range op.steps {
		all[i] = fmt.Sprint(i, ":", name)
	}
	return all
}

// undoEffects returns those of undoing the finished steps, in their order.
func (op operation) undoEffects() []string {
	var all []string
	for _, effect := range slices.Backward(op.effects()[:op.finished]) {
		all = append(all, "undo "+effect)
	}
	return all
}

// call runs the operation. If stop is not nil, it replaces the first unfinished step.
func (op operation) call(ctx context.Context, g *idem.Guard, work *effects, stop func() error) (idem.Result[[]string], error) {
	type step = func(context.Context) (string, error)
	all := func(a *idem.Attempt, take func(name string, fn step) (string, error)) (results []string, err error) {
		for i, effect := range op.effects() {
			fn := work.step(effect)
			if i == op.finished && stop != nil {
				fn = func(context.Context) (string, error) { return "", stop() }
			}
			name := op.steps[i]
			if _, stored := a.NextStep(); op.renames && !stored && i > 0 {
				name = effect
			}
			result, err := take(name, fn)
			if err != nil {
				return nil, err
			}
			results = append(results, result)
		}
		return results, nil
	}
	fn := func(ctx context.Context, a *idem.Attempt) ([]string, error) {
		return all(a, func(name string, fn step) (string, error) { return idem.Step(ctx, a, name, fn) })
	}
	if op.saga {
		undo := func(_ context.Context, result string) error { return work.perform("undo " + result) }
		fn = saga.Func(func(ctx context.Context, s *saga.Saga) ([]string, error) {
			return all(s.Attempt(), func(name string, fn step) (string, error) { return saga.Step(ctx, s, name, fn, undo) })
		})
	}
	return idem.Do(ctx, g, work.run.Key, op.input, fn, work.run.admit(op.options...)...)
}

// stop runs the operation until its first unfinished step returns failure.
func (op operation) stop(work *effects, failure error) {
	r := work.run
	_, err := op.call(r.Context(), r.Guard, work, func() error { return failure })
	if (err == nil) != (failure == nil) {
		r.Errorf("%s returned %v after its step returned %v", r.Key, err, failure)
	}
}

// resumes requires that a retry runs only the unfinished steps, and that later ones run nothing.
func (op operation) resumes(failure error) func(*Run) {
	return func(r *Run) {
		work := &effects{run: r}
		if r.Writing {
			op.stop(work, failure)
			work.expect(op.effects()[:op.finished]...)
			return
		}
		op.complete(work)
		work.expect(op.effects()[op.finished:]...)
		op.complete(work)
		op.with(idem.WithRerunOnChange()).complete(work)
		work.expect()
	}
}

func (op operation) complete(work *effects) {
	r := work.run
	res, err := op.call(r.Context(), r.Guard, work, nil)
	if err != nil || !slices.Equal(res.Value, op.effects()) {
		r.Errorf("%s returned %q and %v, want %q", r.Key, res.Value, err, op.effects())
	}
}

// blocked requires that retries get the error want, and run nothing.
func (op operation) blocked(failure, want error) func(*Run) {
	return func(r *Run) {
		work := &effects{run: r}
		if r.Writing {
			op.stop(work, failure)
			work.expect(op.effects()[:op.finished]...)
			return
		}
		op.expectError(work, want)
	}
}

func (op operation) expectError(work *effects, want error) {
	r := work.run
	for _, retry := range []operation{op, op.with(idem.WithRerunOnChange())} {
		if _, err := retry.call(r.Context(), r.Guard, work, nil); !errors.Is(err, want) {
			r.Errorf("%s returned %v, want %v", r.Key, err, want)
		}
	}
	work.expect()
}

// turnsLater stores a saga on its way forward. It fails during the replay, and undoes the stored steps.
func (op operation) turnsLater(r *Run) {
	if r.Writing {
		op.resumes(errWork)(r)
		return
	}
	work := &effects{run: r}
	op.stop(work, idem.Permanent(errWork))
	work.expect(op.undoEffects()...)
	op.expectError(work, idem.ErrFailed)
}

// undoes stores a failed saga that has undone some steps. A retry undoes the others, although the
// failed step would succeed by then.
func (op operation) undoes(undone int) func(*Run) {
	return func(r *Run) {
		work, undos := &effects{run: r}, op.undoEffects()
		if r.Writing {
			if undone < len(undos) {
				work.fails = undos[undone]
			}
			op.stop(work, idem.Permanent(errWork))
			work.expect(slices.Concat(op.effects()[:op.finished], undos[:undone])...)
			return
		}
		res, _ := op.call(r.Context(), r.Guard, work, nil) // expectError checks the error
		r.Observe(res.Record.State, res.Record.Error)
		work.expect(undos[undone:]...)
		op.expectError(work, idem.ErrFailed)
	}
}

// writer returns the guard of an abandoned operation, and a function that runs once that has
// reached its last step.
type writer func(*Run) (g *idem.Guard, reached func())

// abandonedSteps returns the cases of an operation whose process ends in its third step.
func abandonedSteps(prefix string, lease time.Duration, guard writer) Cases {
	return Cases{
		prefix + "-steps":        retired(abandoned(lease, guard, "charge", "charge", "ship")),
		prefix + "-unique-steps": abandoned(lease, guard, "reserve", "charge", "ship"),
	}
}

func abandoned(lease time.Duration, guard writer, steps ...string) func(*Run) {
	policy := rerun()
	policy.Lease = lease
	op := operation{
		input: transfer[big.Int]{"shop", *big.NewInt(10)}, steps: steps, finished: 2,
		options: []idem.CallOption{idem.WithPolicy(policy), idem.WithWait(time.Minute)},
	}
	return func(r *Run) {
		if !r.Writing {
			op.resumes(nil)(r)
			return
		}
		g, reached := guard(r)
		stopped := make(chan error)
		go func() {
			_, err := op.call(context.Background(), g, &effects{run: r}, func() error {
				stopped <- nil
				select {} // until the process ends
			})
			stopped <- err
		}()
		Check(r.T, <-stopped)
		reached()
	}
}
