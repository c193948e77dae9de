package idem

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/idembolt/idem/internal/core/rules"
)

// EventKind says what happened to a call. The zero value is not valid.
type EventKind uint8

const (
	// EventExecuted: the function ran and its result was recorded.
	EventExecuted EventKind = iota + 1
	// EventReplayed: a finished record answered the call.
	EventReplayed
	// EventInProgress: the call was turned away because another attempt holds
	// the key.
	EventInProgress
	// EventMismatch: the key was used before with other content.
	EventMismatch
	// EventInterrupted: the call found an attempt of unknown outcome, or left
	// one.
	EventInterrupted
	// EventReleased: the function failed and may run again, after any finished steps.
	EventReleased
	// EventFailed: the function failed for good and the failure was recorded.
	EventFailed
	// EventExpired: Count records were removed because their time was over.
	EventExpired
	// EventLeaseLost: the attempt lost its key while the function ran.
	EventLeaseLost
	// EventRejected: the key was refused, for Reason.
	EventRejected
	// EventStoreError: the store failed with Err. The call failed with it; without a
	// key it is about the upkeep of the store, or says that it has no journal.
	EventStoreError
	// EventUnprotected: work was done without a key, or while the store could not
	// be used, because the caller asked for that; or its key was ignored, see UnroutedScope.
	EventUnprotected

	eventKinds = int(EventUnprotected)
)

var eventNames = [...]string{
	EventExecuted: "executed", EventReplayed: "replayed", EventInProgress: "in-progress",
	EventMismatch: "mismatch", EventInterrupted: "interrupted", EventReleased: "released",
	EventFailed: "failed", EventExpired: "expired", EventLeaseLost: "lease-lost",
	EventRejected: "rejected", EventStoreError: "store-error",
	EventUnprotected: "unprotected",
}

// EventKinds lists every valid kind in order.
func EventKinds() []EventKind {
	kinds := make([]EventKind, eventKinds)
	for i := range kinds {
		kinds[i] = EventKind(i + 1)
	}
	return kinds
}

// String returns the name, for instance "executed", or "event(n)" for a value
// that is not a kind.
func (k EventKind) String() string {
	if !k.valid() {
		return fmt.Sprintf("event(%d)", uint8(k))
	}
	return eventNames[k]
}

func (k EventKind) valid() bool { return k > 0 && int(k) <= eventKinds }

// MarshalText returns the name.
func (k EventKind) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText reads a name. One that this build does not know is an error.
func (k *EventKind) UnmarshalText(name []byte) error {
	i := slices.Index(eventNames[:], string(name))
	if i <= 0 {
		return fmt.Errorf("%w: event %q", ErrFormat, name)
	}
	*k = EventKind(i)
	return nil
}

// Event tells an observer what happened to one call.
type Event struct {
	Kind EventKind
	// Key is zero for EventExpired.
	Key Key
	// Version and Attempt are those of the record, 0 where there is none.
	Version uint64
	Attempt int
	// TraceID is the one of the call.
	TraceID string
	// RecordKind is Record.Kind.
	RecordKind string
	// RecordTraceID is the one of the earlier attempt that answers the call or stands in its way, else "".
	RecordTraceID string
	// Ran is how long the function ran, 0 if it did not.
	Ran time.Duration
	// Waited is how long the call waited for another attempt.
	Waited time.Duration
	// Count is the number of records for EventExpired, else 0.
	Count int
	// Reason is set for EventRejected.
	Reason RejectReason
	// Parts names the differing parts for EventMismatch.
	Parts []string
	// Fingerprint is the call's own one, for EventMismatch.
	Fingerprint Fingerprint
	// Err is the error of the call, nil where it succeeded.
	Err error
}

// Observer receives events. It is called synchronously by the goroutine the
// event happened on, so it must be quick, safe for concurrent use, and must not
// call the guard. It must not change Parts.
type Observer func(Event)

// RecordEvent counts, logs and hands on what happened to a guard that works on the same store from elsewhere, as if it had
// happened to this one. See package admin.
func (g *Guard) RecordEvent(e Event) {
	if _, _, ok := e.routeFact(); !ok {
		g.emit(e)
		return
	}
	if g.recorder != nil {
		g.recorder.RecordEvent(e)
	}
	if g.settings.logger != nil && e.Err != nil {
		g.settings.logger.Warn("idem", "warning", e.Err.Error())
	}
}

// emit counts, stores, logs and hands on one event.
func (g *Guard) emit(e Event) {
	g.counters.add(e)
	planned := e.Kind == EventReleased && (errors.Is(e.Err, rules.ErrRerouted) || errors.Is(e.Err, rules.ErrUnlocked) || errors.As(e.Err, new(*rules.Pause)))
	if g.recorder != nil && !planned {
		g.recorder.RecordEvent(e)
	}
	if g.settings.logger != nil {
		logEvent(g.settings.logger, e)
	}
	if g.settings.observer != nil {
		g.settings.observer(e)
	}
	if listeners := g.listeners.Load(); listeners != nil {
		for _, f := range *listeners {
			(*f)(e)
		}
	}
}

// Listen calls f with every event from now on, beside what WithObserver gave, until stop is
// called. Calls that have begun by then may still end after it.
func (g *Guard) Listen(f Observer) (stop func()) {
	g.listen(func(all []*Observer) []*Observer { return append(all, &f) })
	return sync.OnceFunc(func() {
		g.listen(func(all []*Observer) []*Observer {
			return slices.DeleteFunc(all, func(o *Observer) bool { return o == &f })
		})
	})
}

func (g *Guard) listen(change func([]*Observer) []*Observer) {
	g.mu.Lock()
	defer g.mu.Unlock()
	var all []*Observer
	if now := g.listeners.Load(); now != nil {
		all = slices.Clone(*now)
	}
	if all = change(all); len(all) == 0 {
		g.listeners.Store(nil)
		return
	}
	g.listeners.Store(&all)
}

// emitAnswer emits the event of a call that a record has answered or turned away.
func (g *Guard) emitAnswer(ctx context.Context, rec *Record, e Event) {
	e.RecordTraceID = rec.TraceID
	if e.Kind == EventReplayed && !rec.GraceUntil.IsZero() && g.settings.logger != nil {
		logLateReplay(ctx, g.settings.logger, rec, g.now())
	}
	if g.settings.tracer != nil {
		g.settings.tracer.Answered(ctx, e)
	}
	g.emit(e)
}
