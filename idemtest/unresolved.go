package idemtest

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/convention/kind"
)

// unresolvedChecks see how long a guard keeps a record without an outcome, and what it makes of
// records that are no keys.
func unresolvedChecks() []check {
	return []check{
		{name: "unresolved key outlives its retention, but its outcome does not", run: everyWay(unresolvedEnds)},
		{name: "blocked call renews an unresolved key once", run: everyWay(unresolvedRenews)},
		{name: "key that reruns by itself keeps its retention", run: everyWay(unresolvedReruns)},
		{name: "data never answers a call", run: everyWay(dataMismatches)},
	}
}

func (c caller) rewrite(edit func(*idem.Record)) {
	c.t.Helper()
	rec, err := c.g.Store().Get(c.t.Context(), c.key)
	if err == nil {
		edit(&rec)
		_, err = c.g.Store().Swap(c.t.Context(), rec.Version, rec)
	}
	if err != nil {
		c.t.Fatalf("rewrite the record of %q: %v", c.key, err)
	}
}

func (c caller) resolves() {
	c.t.Helper()
	if _, err := c.g.Settle(c.t.Context(), c.key, idem.Done("1"), "checked"); err != nil {
		c.t.Errorf("Settle(%q) = %v, want nil", c.key, err)
	}
}

func unresolvedEnds(c caller) {
	retention := idem.WithRetention(3 * day)
	reconcile := func(v idem.Verdict) idem.CallOption {
		return idem.WithRecovery(idem.Reconcile(func(context.Context, idem.Record) (idem.Verdict, error) { return v, nil }))
	}
	for _, end := range []func(){
		func() { c.runs("a", "1", nil, retention, idem.WithRecovery(idem.Rerun())) },
		func() { c.runs("a", "1", nil, retention, reconcile(idem.NotDone())) },
		func() { c.answers("a", "1", nil, retention, reconcile(idem.Done("1"))) },
		c.resolves,
	} {
		for _, extended := range []bool{false, true} {
			c.runs("a", "", idem.Unknown(errRefused), retention)
			c.remains(expiry.FloorLifetime)
			want := 3 * day
			if extended {
				want = 200 * day
				c.rewrite(func(rec *idem.Record) { rec.ExpiresAt = idem.StoreNow(c.g.Store()).Add(want) })
			}
			end()
			c.remains(want)
			c.forgets(nil)
		}
	}
}

func unresolvedRenews(c caller) {
	retention := idem.WithRetention(3 * day)
	for _, blocked := range []func(){
		func() { c.answers("a", "", idem.ErrInterrupted, retention) },
		func() { c.answers("b", "", idem.ErrMismatch, retention) },
	} {
		for _, age := range []func(*idem.Record){
			func(rec *idem.Record) {
				rec.UpdatedAt, rec.ExpiresAt = rec.UpdatedAt.Add(-8*day), rec.ExpiresAt.Add(-8*day)
			},
			func(rec *idem.Record) { rec.ExpiresAt, rec.Floor = rec.UpdatedAt.Add(3*day), idem.Floor{} }, // an older record, without a floor
		} {
			c.runs("a", "", idem.Unknown(errRefused), retention)
			c.rewrite(age)
			blocked()
			renewed := c.remains(expiry.FloorLifetime)
			blocked()
			if c.remains(expiry.FloorLifetime).Version != renewed.Version {
				c.t.Errorf("a blocked call of %q wrote its record, although no renewal was due", c.key)
			}
			c.resolves()
			c.remains(3 * day)
			c.forgets(nil)
		}
	}
}

func unresolvedReruns(c caller) {
	c.runs("a", "", idem.Unknown(errRefused), idem.WithRecovery(idem.Rerun()))
	c.answers("b", "", idem.ErrMismatch)
	c.remains(day)
	c.answers("a", "", idem.ErrInterrupted)
	c.remains(expiry.FloorLifetime)
}

func dataMismatches(c caller) {
	ctx, now := c.t.Context(), idem.StoreNow(c.g.Store())
	for name, state := range map[string]idem.State{
		kind.Table: idem.Completed, kind.FSM: idem.Completed, kind.Debounce: idem.Completed, kind.Token: idem.Processing, kind.Lock: idem.Processing,
	} {
		data := idem.Record{Key: c.key, Kind: name, State: state, Value: []byte(`"data"`), ExpiresAt: now.Add(time.Hour)}
		if state == idem.Processing {
			data.LeaseUntil = data.ExpiresAt
		}
		data, err := c.g.Store().Create(ctx, data)
		if err != nil {
			c.t.Fatalf("Create(%q) = %v, want nil", c.key, err)
		}
		_, doErr := idem.Do(ctx, c.g, c.key, nil, func(context.Context, *idem.Attempt) (string, error) { return "", nil })
		_, _, predictErr := c.g.Predict(ctx, c.key, nil)
		_, forcedErr := c.call("a", func() (string, error) { return "", nil }, idem.WithForce())
		for _, err := range []error{doErr, predictErr, forcedErr} {
			mismatch, ok := errors.AsType[*idem.MismatchError](err)
			if !ok || mismatch.Record.Kind != name || !slices.Equal(mismatch.Parts, []string{"kind"}) {
				c.t.Errorf("a call of %q, which is of kind %q = %v, want a mismatch of the kind", c.key, name, err)
			}
		}
		if err := c.g.Store().Delete(ctx, c.key, data.Version); err != nil {
			c.t.Fatalf("Delete(%q) = %v, want the record of kind %q unchanged", c.key, err, name)
		}
		c.runs("a", "1", nil, idem.WithKind(name))
		c.answers("a", "1", nil, idem.WithKind(name))
		c.forgets(nil)
	}
}
