package stored

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/debounce"
	"github.com/idembolt/idem/fsm"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/table"
	"github.com/idembolt/idem/token"
)

func patterns() Cases {
	return Cases{
		"token": tokens, "table": rows, "state-machine": machine, "debounce": debounced, "intent": intent,
		"write-marks": writeMarks,
	}
}

// remember returns what generate returned when the store was written.
func remember[T any](r *Run, name string, generate func() T) T {
	res, err := idem.Do(r.Context(), r.Guard, idem.Key{Scope: "remembered", ID: name}, nil,
		func(context.Context, *idem.Attempt) (T, error) { return generate(), nil })
	Check(r.T, err)
	return res.Value
}

func tokens(r *Run) {
	all, err := token.New(r.Guard.Store(), "tokens", token.WithTTL(token.MaxTTL))
	Check(r.T, err)
	issue := func() string {
		issued, err := all.Issue(r.Context(), "ann")
		Check(r.T, err)
		return issued.Value
	}
	used, fresh := remember(r, "used token", issue), remember(r, "fresh token", issue)
	r.Observe("already used:", errors.Is(all.Consume(r.Context(), used, "ann"), token.ErrUsed))
	if !r.Writing {
		r.Observe("other subject accepted:", all.Consume(r.Context(), fresh, "bob") == nil)
		r.Observe("fresh:", all.Consume(r.Context(), fresh, "ann"))
	}
}

func rows(r *Run) {
	orders, err := table.New[order](r.Guard.Store(), "orders", table.WithUnique("email", func(o order) string { return o.Email }))
	Check(r.T, err)
	_, err = orders.Insert(r.Context(), r.Effect(), order{Email: "ann@example.com", Cents: 5})
	r.Observe("duplicate:", errors.Is(err, table.ErrDuplicate))
	row, err := orders.GetBy(r.Context(), "ann@example.com")
	r.Observe(row.ID, row.Value, err)
	row.Value.Cents++
	row, err = orders.Update(r.Context(), row.ID, row.Version, row.Value)
	r.Observe(row.Value, err)
}

// remote makes the patterns mark their writes to any store.
type remote struct{ idem.Store }

func (remote) Remote() bool { return true }

func (s remote) Now() time.Time { return idem.StoreNow(s.Store) }

// writeMarks updates a marked row, which must gain one mark and keep the stored ones.
func writeMarks(r *Run) {
	stock, err := table.New[int](remote{r.Guard.Store()}, "marked")
	Check(r.T, err)
	marks := func() string {
		rec, err := r.Guard.Store().Get(r.Context(), idem.Key{Scope: "marked", ID: "book"})
		Check(r.T, err)
		return strings.TrimPrefix(rec.Owner, "w:")
	}
	row, err := stock.Insert(r.Context(), "book", 0)
	Check(r.T, err)
	before := marks()
	row, err = stock.Update(r.Context(), row.ID, row.Version, row.Value+1)
	added, kept := strings.CutSuffix(marks(), before)
	r.Observe(row.Value, "stored marks:", before, "kept:", kept, "added bytes:", len(added), err)
}

func machine(r *Run) {
	m, err := fsm.New(r.Guard.Store(), "parcels", fsm.Definition{
		Initial: "new", Transitions: map[string][]string{"new": {"paid"}, "paid": {"sent"}, "sent": nil},
	})
	Check(r.T, err)
	states := []string{"paid", "sent"}
	if r.Writing {
		_, err = m.Start(r.Context(), "1")
		Check(r.T, err)
		states = states[:1]
	}
	for _, to := range states {
		res, err := m.Fire(r.Context(), "1", to, []byte(`{"by":"card"}`))
		r.Observe(res.Outcome, res.Instance.State, len(res.Instance.History), m.Version(), err)
	}
}

func debounced(r *Run) {
	d, err := debounce.New(r.Guard.Store(), "alerts", time.Hour)
	Check(r.T, err)
	decision, err := d.Allow(r.Context(), "disk")
	r.Observe("allowed:", decision.Allowed, err)
}

func intent(r *Run) {
	intents, err := idemhttp.NewIntents(r.Guard.Store(), "intents")
	Check(r.T, err)
	in, err := intents.Begin(r.Context(), "pay")
	r.Observe(in.Key, in.ChildKey("refund"), err)
}
