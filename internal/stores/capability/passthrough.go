package capability

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/idembolt/idem"
)

// This file lets a store that stands before another one have the optional interfaces of
// package idem: what that one can do, this one can.

var (
	_ idem.Clock         = (*Optional)(nil)
	_ idem.EventRecorder = (*Optional)(nil)
	_ idem.LeaseJudge    = (*Optional)(nil)
	_ idem.Liveness      = (*Optional)(nil)
	_ idem.OwnerContext  = (*Optional)(nil)
	_ idem.SecretKeeper  = (*Optional)(nil)
	_ idem.Waiter        = (*Optional)(nil)
)

// wakeEvery is how often a watcher is woken where the store cannot signal changes.
const wakeEvery = 100 * time.Millisecond

// Optional has the methods of all optional interfaces but RelaxedStore, which is a way to write. Where the store behind lacks
// one, the method does what a guard would do without it. It is safe for concurrent use if the store is.
type Optional struct {
	store idem.Store
	owner string // where the store has no Liveness
}

// OptionalOf returns the optional interfaces of a store.
func OptionalOf(store idem.Store) Optional { return Optional{store: store, owner: "p:" + rand.Text()} }

// Now returns the store's time. See idem.Clock.
func (o *Optional) Now() time.Time {
	if c, ok := o.store.(idem.Clock); ok {
		return c.Now()
	}
	return time.Now()
}

// Secret returns the store's secret, nil if it keeps none. See idem.SecretKeeper.
func (o *Optional) Secret() []byte {
	if k, ok := o.store.(idem.SecretKeeper); ok {
		return k.Secret()
	}
	return nil
}

// Owner returns the identity under which this process claims keys. See idem.Liveness.
func (o *Optional) Owner() string {
	if l, ok := o.store.(idem.Liveness); ok {
		return l.Owner()
	}
	return o.owner
}

// Alive reports whether an owner may still be at work. See idem.Liveness.
func (o *Optional) Alive(owner string) bool {
	l, ok := o.store.(idem.Liveness)
	return !ok || l.Alive(owner)
}

// OwnerContext returns a context that ends before others take the owner for dead. See idem.OwnerContext.
func (o *Optional) OwnerContext(owner string) context.Context {
	if c, ok := o.store.(idem.OwnerContext); ok {
		return c.OwnerContext(owner)
	}
	return context.Background()
}

// LeaseRuns reports whether the lease of a Processing record still runs. See idem.LeaseJudge.
func (o *Optional) LeaseRuns(rec idem.Record) bool {
	if j, ok := o.store.(idem.LeaseJudge); ok {
		return j.LeaseRuns(rec)
	}
	return idem.StoreNow(o.store).Before(rec.LeaseUntil)
}

// RecordEvent has the store count the event, if it keeps counts. See idem.EventRecorder.
func (o *Optional) RecordEvent(e idem.Event) {
	if r, ok := o.store.(idem.EventRecorder); ok {
		r.RecordEvent(e)
	}
}

// Watch signals the next change of key. See idem.Waiter.
func (o *Optional) Watch(key idem.Key) (<-chan struct{}, func()) {
	if w, ok := o.store.(idem.Waiter); ok {
		return w.Watch(key)
	}
	changed := make(chan struct{})
	timer := time.AfterFunc(wakeEvery, func() { close(changed) })
	return changed, func() { timer.Stop() }
}
