package stored

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/saga"
)

type order struct {
	Email string    `json:"email"`
	Cents int64     `json:"cents"`
	At    time.Time `json:"at"`
}

// Records returns the cases that work on every store.
func Records() Cases {
	at := time.Date(2020, 2, 29, 1, 2, 3, 4, time.UTC)
	shapes := Join(hiddenShapes(), hiddenResults(), invalidText(), unfinished())
	lifetimes := Join(failures(), unresolved(), permanent())
	return Join(shapes, lifetimes, middleware(), patterns(), halfDone(), credentialsAndOutcomes(), derivedKeys(), amountCases(), tools(), Cases{
		"input-nil":    input(nil, 0),
		"input-bytes":  input([]byte("a\xff"), []byte("a\xfe")),
		"input-string": input("<é\u2028😀\xff>", "e"),
		"input-array":  input([]int{1, 2}, []int{2, 1}),
		"input-empty":  input(struct{}{}, nil),
		"input-struct": input(order{"a", 5, at}, order{"a", 500, at}),
		"input-parts":  input(idem.Parts{{Name: "b", Data: []byte("1")}, {Name: "a"}}, idem.Parts{{Name: "a"}}),
		"input-json":   input(json.RawMessage(oddJSON), json.RawMessage(strings.Replace(oddJSON, "993", "992", 1))),
		"input-wide":   input(json.RawMessage("{"+wide(`"f%d":1,`)+`"z":1}`), json.RawMessage("{"+wide(`"f%d":1,`)+`"z":2}`)),
		"value-struct": result(order{"<é>", 1<<53 + 1, at}, nil),
		"value-bytes":  result([]byte{0, 255}, nil),
		"value-empty":  result([]byte(nil), nil),
		"value-null":   result((*order)(nil), nil),
		"value-large":  result(strings.Repeat("large ", 5000), nil),
		"work-failed":  result("partial", idem.Permanent(errWork)),
		"work-unknown": result("", idem.Unknown(errWork)),
		"work-error":   result("", errWork),
		"steps":        steps,
		"saga":         rollback,
	})
}

// oddJSON has the names, numbers and escapes for which fingerprints have special rules.
var oddJSON = `{"":1,"a/b~c":2,"x@example.com":3,"9":4,"sha256:x":5,"other members":6,"` + strings.Repeat("n", 70) + `":7,
	"numbers":[1.0,1e2,-0,1e21,1e-7,0.10,9007199254740993],"é":{"\ufb33":"\u0041\n\u001f\/","😀":null,"a":{}}}`

// wide repeats a field more often than a fingerprint has parts.
func wide(format string) string {
	var b []byte
	for i := range 70 {
		b = fmt.Appendf(b, format, i)
	}
	return string(b)
}

func (r *Run) work(context.Context) (string, error) { return r.Effect(), nil }

func input(inputs ...any) func(*Run) {
	return func(r *Run) {
		for _, in := range inputs {
			res, err := idem.Do(r.Context(), r.Guard, r.Key, in, func(ctx context.Context, _ *idem.Attempt) (string, error) { return r.work(ctx) })
			r.Observe(res.Value, res.Replayed, err)
		}
	}
}

func result[T any](value T, failure error) func(*Run) {
	return func(r *Run) {
		res, err := idem.Do(r.Context(), r.Guard, r.Key, nil, func(context.Context, *idem.Attempt) (T, error) {
			r.Observe(r.Effect())
			return value, failure
		}, idem.WithTraceID("trace"))
		r.Observe(res.Value, res.Replayed, err)
		if res.Replayed {
			r.Observe(res.Record.Error, res.Record.TraceID, res.Record.CreatedAt.UTC(), res.Record.ExpiresAt.UTC())
		}
	}
}

func rerun() idem.Policy {
	p := idem.Payments
	p.OnInterrupted = idem.Rerun()
	return p
}

// steps is interrupted after its first step, and resumes with the same child key.
func steps(r *Run) {
	res, err := idem.Do(r.Context(), r.Guard, r.Key, 1, func(ctx context.Context, a *idem.Attempt) (string, error) {
		first, err := idem.Step(ctx, a, "reserve", r.work)
		r.Observe(first, err, a.Number(), a.ChildKey("charge"))
		if r.Writing {
			return "", idem.Unknown(errWork)
		}
		return idem.Step(ctx, a, "charge", r.work)
	}, idem.WithPolicy(rerun()))
	r.Observe(res.Value, err)
}

// rollback stops halfway through undoing a saga, and later undoes only the rest.
func rollback(r *Run) {
	res, err := idem.Do(r.Context(), r.Guard, r.Key, 1, saga.Func(func(ctx context.Context, s *saga.Saga) (string, error) {
		for _, name := range []string{"flight", "hotel"} {
			_, err := saga.Step(ctx, s, name, r.work, func(_ context.Context, booked string) error {
				r.Observe("undo", name, booked)
				if r.Writing && name == "flight" {
					return errWork
				}
				return nil
			})
			if err != nil {
				return "", err
			}
		}
		return saga.Step(ctx, s, "pay", func(context.Context) (string, error) { return "", idem.Permanent(errWork) }, nil)
	}))
	r.Observe(res.Record.State, res.Record.Error, err != nil)
}
