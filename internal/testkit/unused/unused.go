// Package unused checks, on any store, that a claim whose function never starts leaves its key as it was.
package unused

import (
	"context"
	"errors"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/private"
)

var (
	errWork     = errors.New("the work failed")
	errStopping = errors.New("the batch is stopping")
)

// past is the state of a key before the claim, and the option with which a call replaces it.
type past struct {
	name    string
	input   string // of the earlier call; "" if there was none
	failure error
	killed  bool
	option  idem.CallOption
}

var pasts = []past{
	{name: "new key", option: idem.WithKeepFailure()},
	{name: "forced result", input: "input", option: idem.WithForce()},
	{name: "forced failure", input: "input", failure: idem.Permanent(errWork), option: idem.WithForce()},
	{name: "changed input", input: "other", option: idem.WithRerunOnChange()},
	{name: "kept failure", input: "input", failure: errWork, option: idem.WithKeepFailure()},
	{name: "interrupted", input: "input", failure: idem.Unknown(errWork), option: idem.WithRecovery(idem.Rerun())},
	{name: "killed", input: "input", failure: idem.Unknown(errWork), killed: true, option: idem.WithRecovery(idem.Rerun())},
}

// reason is why the function does not start.
type reason string

const (
	cancelled reason = "cancelled"
	rejected  reason = "refused"
	late      reason = "acknowledged late"
	inFlight  reason = "cancelled in flight"
)

func (r reason) explains(err error) bool {
	switch r {
	case rejected:
		return errors.Is(err, errStopping)
	case late:
		return err != nil && strings.Contains(err.Error(), "too late")
	default:
		return errors.Is(err, context.Canceled)
	}
}

// Check runs every reason against every past of a key. The first tries to undo each claim fail.
func Check(t *testing.T, store idem.Store) {
	var all sync.WaitGroup // a late claim takes a whole lease
	for _, why := range []reason{cancelled, rejected, late, inFlight} {
		for _, p := range pasts {
			all.Go(func() {
				t.Run(string(why)+"/"+p.name, func(t *testing.T) { check(t, store, why, p) })
			})
		}
	}
	all.Wait()
}

func check(t *testing.T, store idem.Store, why reason, p past) {
	key := idem.Key{Scope: "unused", ID: string(why) + " " + p.name}
	want := p.write(t, store, key)

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	claims := &faultyClaims{Store: store, why: why, cancel: cancel, undone: make(chan struct{})}
	claims.outlivesCall = retry.OnServer(store) && want.State.Finished()
	g := guardOn(t, claims)
	policy := idem.API
	if why == late {
		policy.Lease = idem.MinLease
	}
	_, err := idem.Do(ctx, g, key, "input", func(context.Context, *idem.Attempt) (int, error) {
		t.Error("the function ran")
		return 0, nil
	}, idem.WithPolicy(policy), p.option, private.With(private.Rules{Admit: claims.admit}))

	if !why.explains(err) || errors.As(err, new(*rules.Stranded)) {
		t.Fatalf("Do = %v, want the error of a call that was %s", err, why)
	}
	if claims.arrive != nil {
		must(t, claims.arrive(t.Context()))
	}
	if why == late && retry.OnServer(store) {
		select {
		case <-claims.undone:
		case <-time.After(time.Minute):
			t.Error("the claim was not withdrawn in the background")
		}
	}
	counted := g.Counters()
	if counted.Released+counted.Interrupted > 0 || counted.StoreError > 1 || (counted.StoreError == 1) != (why == late) {
		t.Errorf("Counters = %+v, want no outcome, and one store error only for a late claim", counted)
	}
	if got := read(t, store, key); !reflect.DeepEqual(got, want) {
		t.Errorf("the record is %+v, want %+v", got, want)
	}

	res, err := idem.Do(t.Context(), guardOn(t, store), key, "input", returns(8, nil), p.option)
	if err != nil || res.Value != 8 {
		t.Errorf("the next Do = %d, %v, want 8, nil", res.Value, err)
	}
}

func (p past) write(t *testing.T, store idem.Store, key idem.Key) idem.Record {
	if p.input == "" {
		return idem.Record{}
	}
	res, err := idem.Do(t.Context(), guardOn(t, store), key, p.input, returns(7, p.failure), idem.WithKeepFailure())
	if (err == nil) != (p.failure == nil) {
		t.Fatalf("the earlier Do = %v, want the outcome of %v", err, p.failure)
	}
	if old := res.Record; p.killed {
		_, err = store.Swap(t.Context(), old.Version, idem.Record{
			Key: key, State: idem.Processing, Fingerprint: old.Fingerprint, Attempt: 1, Owner: "gone#1",
			StartedAt: old.StartedAt, UpdatedAt: old.StartedAt, LeaseUntil: old.StartedAt, ExpiresAt: old.ExpiresAt,
		})
		must(t, err)
	}
	return read(t, store, key)
}

// read returns a record without what every write changes, or the zero record.
func read(t *testing.T, store idem.Store, key idem.Key) idem.Record {
	for rec, err := range store.Scan(t.Context(), idem.Query{Prefix: key.String()}) { // Get may answer from a cache
		must(t, err)
		if rec.Key == key {
			rec = rec.Carried()
			rec.Version, rec.Size = 0, 0
			return rec
		}
	}
	return idem.Record{}
}

// plain hides the optional interfaces of a store, so that all guards use one secret.
type plain struct{ idem.Store }

func (s plain) Unwrap() []idem.Store { return []idem.Store{s.Store} }

func guardOn(t *testing.T, store idem.Store) *idem.Guard {
	g, err := idem.New(plain{store}, idem.WithSecret([]byte("the secret of unused claims")))
	must(t, err)
	t.Cleanup(func() { must(t, g.Close()) })
	return g
}

func returns(value int, err error) func(context.Context, *idem.Attempt) (int, error) {
	return func(context.Context, *idem.Attempt) (int, error) { return value, err }
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
