package stored

import (
	"errors"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/fsm"
	"github.com/idembolt/idem/table"
)

const day = 24 * time.Hour

// UnresolvedRetention is the retention of the cases whose names begin with "unresolved-".
const UnresolvedRetention = 30 * day

// unresolved returns the cases of keys that are kept beyond their retention until they have an outcome.
func unresolved() Cases {
	retention := idem.WithRetention(UnresolvedRetention)
	interrupted := func(keepFailure bool) func(*Run) {
		opts := []idem.CallOption{retention}
		if keepFailure {
			opts = append(opts, idem.WithKeepFailure())
		}
		return func(r *Run) {
			work := &effects{run: r}
			_, err := work.attempt(idem.Unknown(errWork), opts...)
			work.expectOnce("pay")
			if r.Writing {
				return
			}
			expect(r, "blocked", errors.Is(err, idem.ErrInterrupted), true)
			expect(r, "has a failure history", r.record().Failures != nil, keepFailure)
			r.resolve(UnresolvedRetention)
		}
	}
	return Cases{
		"unresolved-interrupted": interrupted(false),
		"unresolved-failures":    interrupted(true),
		"unresolved-steps": func(r *Run) {
			if r.Writing {
				op := operation{input: 1, steps: []string{"reserve", "charge"}, finished: 1}
				op.with(retention).resumes(errWork)(r)
				return
			}
			r.resolve(UnresolvedRetention)
		},
	}
}

// resolve requires that the case's record is kept for 90 days after its last write, but its outcome
// only for the ordinary time.
func (r *Run) resolve(ordinary time.Duration) {
	rec := r.record()
	expect(r, "kept for 90 days", rec.ExpiresAt.Sub(rec.UpdatedAt) >= 90*day, true)
	r.Observe(rec.State, "until", rec.ExpiresAt.UTC())
	_, err := r.Guard.Settle(r.Context(), r.Key, idem.Done("confirmed"), "bank statement")
	Check(r.T, err)
	expect(r, "its outcome is kept for", r.record().ExpiresAt.Sub(rec.UpdatedAt).Round(time.Minute), ordinary)
}

// permanent returns the cases of data that never expires. They only read during a replay.
func permanent() Cases {
	return Cases{"permanent-rows": PermanentRows, "permanent-states": PermanentStates}
}

// PermanentRows is the case of a row and its unique entry, both without a retention.
func PermanentRows(r *Run) {
	const scope, email = "permanent-rows", "ann@example.com"
	orders, err := table.New[order](r.Guard.Store(), scope, table.WithUnique("email", func(o order) string { return o.Email }))
	Check(r.T, err)
	want := order{Email: email, Cents: 5}
	if r.Writing {
		_, err = orders.Insert(r.Context(), "1", want)
		Check(r.T, err)
	}
	r.expectPermanent(scope)
	row, err := orders.GetBy(r.Context(), email)
	Check(r.T, err)
	expect(r, "row", row.Value, want)
}

// PermanentStates is the case of a state machine's instance without a retention.
func PermanentStates(r *Run) {
	const scope = "permanent-states"
	m, err := fsm.New(r.Guard.Store(), scope, fsm.Definition{Initial: "new", Transitions: map[string][]string{"new": {"paid"}, "paid": nil}})
	Check(r.T, err)
	if r.Writing {
		_, err = m.Start(r.Context(), "1")
		Check(r.T, err)
		_, err = m.Fire(r.Context(), "1", "paid", nil)
		Check(r.T, err)
	}
	r.expectPermanent(scope)
	instance, err := m.Get(r.Context(), "1")
	Check(r.T, err)
	expect(r, "state", instance.State, "paid")
}

// expectPermanent checks every record whose key begins with prefix.
func (r *Run) expectPermanent(prefix string) {
	found := false
	for rec, err := range r.Guard.Store().Scan(r.Context(), idem.Query{Prefix: prefix}) {
		Check(r.T, err)
		expect(r, rec.Kind+" never expires", rec.ExpiresAt.Year() >= 9000, true)
		found = true
	}
	expect(r, "has records", found, true)
}
