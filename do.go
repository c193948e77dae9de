package idem

import (
	"context"
	"errors"
	"fmt"
)

// Result is the answer of Do.
type Result[T any] struct {
	// Value is what the function returned, now or in the run that is replayed.
	Value T
	// Replayed is true if the function did not run in this call.
	Replayed bool
	// Record is the key's record as this call left or found it. It is zero if
	// the call did not get that far.
	Record Record
}

// Do runs fn once per key. The first call claims the key durably, runs fn and
// records how it ended; a repeat within the retention gets that result. The
// package documentation says what a call finds and how a run ends.
//
// The input is what must not change between repeats; see NewFingerprint for how
// it is compared. Nil compares nothing but the key.
//
// Results are stored as JSON, a T of []byte as it is, and returned as they are read
// back, also by the call that runs fn: its caller gets what a repeat gets. An unexported
// field is lost, a time has no monotonic clock, a number in an any is a float64. A T that
// JSON can never hold is refused before fn runs. The context of fn is
// derived from ctx and cancelled with cause ErrLeaseLost if the attempt loses
// its key. The end of the run is recorded even if ctx has ended by then.
//
// Errors: those of the function, as Classify says what they mean;
// *InProgressError, *MismatchError, *InterruptedError and *FailedError for what
// was found; *NotRecordedError together with the value when fn ran but the end
// could not be written; ErrValueNotKept if the work was done and its result cannot be
// stored, from every call, and only from the one that ran fn with the value beside it;
// ErrUndecodable on a repeat whose value does not fit T; *KeyError, ErrInvalidInput and
// *PolicyError for bad arguments; the store's error when the key could not be
// claimed, in which case fn did not run. If ctx ends before the key is claimed,
// nothing remains on disk.
//
// If fn panics the attempt is recorded as interrupted and the panic goes on.
func Do[T any](ctx context.Context, g *Guard, key Key, input any,
	fn func(context.Context, *Attempt) (T, error), opts ...CallOption,
) (Result[T], error) {
	if err := checkFunction[T](g, fn == nil); err != nil {
		return Result[T]{}, err
	}
	c, err := g.newCall(ctx, key, input, opts)
	if err != nil {
		return Result[T]{}, err
	}
	m, err := c.marked(input)
	if err != nil {
		return Result[T]{}, err
	}
	rec, a, err := g.begin(ctx, &c)
	if a == nil {
		return answered[T](rec, err)
	}
	if m != nil {
		return runMarked(ctx, a, m, fn)
	}
	return run(ctx, a, fn)
}

// answered is the answer of a call that has not run the function.
func answered[T any](rec Record, err error) (Result[T], error) {
	if rec.State == Failed && errors.Is(err, ErrFailed) {
		res, _ := replayed[T](rec) // the failure is the answer, also where its value is missing
		return res, err
	}
	if err != nil {
		return Result[T]{Record: rec}, err
	}
	return replayed[T](rec)
}

// Func makes a function idempotent: the returned function runs fn once per key
// and replays its result otherwise. The scope names the operation, id takes the
// key's ID from the input, and the whole input is compared on repeats, unless
// WithCompareFields or WithIgnoreFields is given. fn reaches its attempt with AttemptFrom.
func Func[In, Out any](g *Guard, scope string, id func(In) string,
	fn func(context.Context, In) (Out, error), opts ...CallOption,
) func(context.Context, In) (Out, error) {
	return func(ctx context.Context, in In) (Out, error) {
		if id == nil || fn == nil {
			var zero Out
			return zero, fmt.Errorf("%w: function of scope %q: the function or its key function is nil", ErrInvalidInput, scope)
		}
		res, err := Do(ctx, g, Key{Scope: scope, ID: id(in)}, in,
			func(ctx context.Context, _ *Attempt) (Out, error) { return fn(ctx, in) }, opts...)
		return res.Value, err
	}
}

func replayed[T any](rec Record) (Result[T], error) {
	res := Result[T]{Replayed: true, Record: rec}
	if rec.ValueOmitted > 0 {
		return res, fmt.Errorf("%q: %w", rec.Key.String(), ErrValueNotKept)
	}
	var err error
	if res.Value, err = DecodeValue[T](rec); err != nil {
		return res, err
	}
	return res, nil
}

// run calls fn and sees to it that its end is recorded, however it ends.
func run[T any](ctx context.Context, a *Attempt, fn func(context.Context, *Attempt) (T, error)) (res Result[T], err error) {
	defer a.guard.running.Done()
	returned := false
	defer func() {
		if returned {
			return
		}
		cause := errors.New("the function ended its goroutine")
		v := recover()
		if v != nil {
			cause = fmt.Errorf("%w: %v", errPanic, v)
		}
		outcome := OutcomeUnknown
		if a.call.transactional() {
			outcome = OutcomeNothing
		}
		_, _ = a.fail(nil, cause, outcome) // the panic is what the caller must see; events carry the rest
		if v != nil {
			panic(v)
		}
	}()
	var fnErr error
	res.Value, fnErr = fn(a.start(ctx), a)
	result := storeResult(res.Value) // may panic too, in a MarshalJSON of T
	if untaken := a.untakenStep(); untaken != nil && (fnErr == nil || a.call.outcomeOf(fnErr) == OutcomePermanent) {
		fnErr = untaken
	}
	if fnErr == nil {
		returned = true
		if result.err == nil {
			res.Value = result.back
		}
		res.Record, err = a.complete(result.enc, result.err)
		return res, err
	}
	outcome := a.call.outcomeOf(fnErr) // may panic too
	returned = true
	if outcome == OutcomePermanent {
		res.Value = result.back
	}
	res.Record, err = a.fail(result.enc, fnErr, outcome) // a value that does not encode is not worth a second error
	return res, err
}
