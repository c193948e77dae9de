package idem

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/idembolt/idem/internal/convention/naming"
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
	if e.Key.Scope == naming.RouteScope {
		g.countRoute(e)
		return
	}
	g.emit(e)
}

// emit counts, stores, logs and hands on one event.
func (g *Guard) emit(e Event) {
	g.counters.add(e)
	planned := e.Kind == EventReleased && (errors.Is(e.Err, rules.ErrRerouted) || errors.Is(e.Err, rules.ErrUnlocked))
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

// Tracer makes calls part of what a tracing system shows. It is given with WithTracer; module idemotel has one for
// OpenTelemetry. Its methods are called by the goroutine of the call. They must be quick and safe for concurrent use, and
// must not call the guard.
type Tracer interface {
	// TraceID returns the id of the trace that ctx belongs to, or "". It becomes the trace id of calls that are given no other one.
	TraceID(ctx context.Context) string
	// Begin is called when the function of an attempt is about to run, and returns the context for it. The record keeps traceID
	// from then on, cut to 128 bytes: it leads repeats to this attempt. "" leaves what Attempt.TraceID tells. end is called once, when
	// the attempt has ended, with what has become of it, also if the function panicked.
	Begin(ctx context.Context, a *Attempt) (of context.Context, traceID string, end func(Event))
	// Answered is called with the event of a call that an earlier attempt has answered or stands in the way of.
	// Event.RecordTraceID leads to that.
	Answered(ctx context.Context, e Event)
}

// WithTracer has t follow all calls of the guard. A later WithTracer replaces t.
func WithTracer(t Tracer) Option { return guardOption(func(s *settings) { s.tracer = t }) }

// trace tells the tracer that the function is about to run, and returns the context for it. The record is written with its new
// trace id when the lease is renewed or the attempt ends: that costs no write of its own, and after a crash the id of the caller's
// trace is left.
func (a *Attempt) trace(ctx context.Context) context.Context {
	t := a.guard.settings.tracer
	if t == nil {
		return ctx
	}
	ctx, traceID, end := t.Begin(ctx, a)
	if a.traced = end; traceID != "" {
		a.rec.TraceID = cutText(traceID, maxTraceBytes)
	}
	return ctx
}

// endTrace tells the tracer how the attempt has ended.
func (a *Attempt) endTrace(e Event) {
	if a.traced != nil {
		a.traced(e)
	}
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

// logEvent writes one event: warnings for what needs a person's eye. The error's
// text quotes keys and is left out where its kind says it all.
func logEvent(l *slog.Logger, e Event) {
	level := slog.LevelDebug
	switch e.Kind {
	case EventMismatch, EventInterrupted, EventLeaseLost, EventStoreError:
		level = slog.LevelWarn
	}
	ctx := context.Background()
	if !l.Enabled(ctx, level) {
		return
	}
	attrs := []slog.Attr{slog.String("event", e.Kind.String())}
	add := func(a slog.Attr, given bool) {
		if given {
			attrs = append(attrs, a)
		}
	}
	attrs = append(attrs, slog.Attr{Value: e.Key.LogValue()}) // a group without a name: inlined
	add(slog.Uint64("version", e.Version), e.Version != 0)
	add(slog.Int("attempt", e.Attempt), e.Attempt != 0)
	add(slog.String("trace_id", e.TraceID), e.TraceID != "")
	add(slog.String("record_trace_id", e.RecordTraceID), e.RecordTraceID != "")
	add(slog.Duration("ran", e.Ran), e.Ran != 0)
	add(slog.Duration("waited", e.Waited), e.Waited != 0)
	add(slog.Int("count", e.Count), e.Count != 0)
	add(slog.String("reason", string(e.Reason)), e.Reason != "")
	add(slog.Any("parts", e.Parts), len(e.Parts) > 0)
	if e.Kind == EventStoreError && e.Err != nil {
		attrs = append(attrs, slog.String("error", StoreCause(e.Err).Error()))
	}
	l.LogAttrs(ctx, level, "idem", attrs...)
}

// logLateReplay explains a replay that only the grace period allows.
func logLateReplay(ctx context.Context, l *slog.Logger, rec *Record, now time.Time) {
	l.LogAttrs(ctx, slog.LevelInfo, "idem: replayed a key after its expiry, because it expired while the service was down",
		slog.Attr{Value: rec.Key.LogValue()},
		slog.Duration("expired_for", now.Sub(rec.ExpiresAt)), slog.Duration("grace_left", rec.GraceUntil.Sub(now)))
}

// StoreCause returns, for logs, what the store has said in an error of a call: without the
// key that the guard wrapped around it, and without the function's error. Errors about
// one record quote its key, so of them only the kind is kept.
func StoreCause(err error) error {
	var lost *NotRecordedError
	var failed *storeCallError
	switch {
	case errors.As(err, &lost):
		err = lost.Store
	case errors.As(err, &failed):
		err = failed.err
	}
	if errors.Is(err, ErrPoisoned) {
		return err
	}
	for _, kind := range []error{ErrCorrupt, ErrFormat, ErrInvalidRecord} {
		if errors.Is(err, kind) {
			return kind
		}
	}
	return err
}

// storeCallError is a failure of the store in a call with a key.
type storeCallError struct {
	op  string
	key Key
	err error
}

func (e *storeCallError) Error() string { return fmt.Sprintf("%s %q: %v", e.op, e.key.String(), e.err) }
func (e *storeCallError) Unwrap() error { return e.err }

// LogValue is how a key is logged: its scope, and its id hashed, since logs are read
// by more people than the store. It implements slog.LogValuer.
func (k Key) LogValue() slog.Value {
	var attrs []slog.Attr
	if k.Scope != "" {
		attrs = append(attrs, slog.String("scope", k.Scope))
	}
	if k.ID != "" {
		attrs = append(attrs, slog.String("id_hash", naming.HashID(k.ID)))
	}
	return slog.GroupValue(attrs...)
}

// Counters is a snapshot of what a guard has seen since it was made.
type Counters struct {
	Executed    uint64 `json:"executed"`
	Replayed    uint64 `json:"replayed"`
	InProgress  uint64 `json:"in_progress"`
	Mismatch    uint64 `json:"mismatch"`
	Interrupted uint64 `json:"interrupted"`
	Released    uint64 `json:"released"`
	Failed      uint64 `json:"failed"`
	Expired     uint64 `json:"expired"`
	LeaseLost   uint64 `json:"lease_lost"`
	Rejected    uint64 `json:"rejected"`
	StoreError  uint64 `json:"store_error"`
	Unprotected uint64 `json:"unprotected"`
	// RejectedBy splits Rejected by reason.
	RejectedBy map[RejectReason]uint64 `json:"rejected_by"`
	// Ran has the functions by how long they ran, however they ended, and RanTotal is the sum. Both are nanoseconds in JSON.
	Ran      Durations     `json:"ran_ns"`
	RanTotal time.Duration `json:"ran_total_ns"`
	// Suspects are the keys that came with the most different contents, worst
	// first, at most ten: a client that sends one key for everything shows here.
	Suspects []Suspect `json:"suspects"`
}

// Suspect is a key that came with other content than it was first used with.
type Suspect struct {
	Key        Key
	Mismatches uint64
	// Distinct estimates how many different contents came; exact for a few,
	// saturating at about 260.
	Distinct int
}

// Of returns the counter of events of one kind.
func (c *Counters) Of(kind EventKind) uint64 {
	switch kind {
	case EventExecuted:
		return c.Executed
	case EventReplayed:
		return c.Replayed
	case EventInProgress:
		return c.InProgress
	case EventMismatch:
		return c.Mismatch
	case EventInterrupted:
		return c.Interrupted
	case EventReleased:
		return c.Released
	case EventFailed:
		return c.Failed
	case EventExpired:
		return c.Expired
	case EventLeaseLost:
		return c.LeaseLost
	case EventRejected:
		return c.Rejected
	case EventStoreError:
		return c.StoreError
	case EventUnprotected:
		return c.Unprotected
	}
	return 0
}

// HitRate is the share of calls answered from a record among all calls that
// were answered from a record or ran the function to a known outcome, from 0 to 1. Interrupted runs
// are not counted. It is 0 before the first such call.
func (c Counters) HitRate() float64 {
	ran := c.Executed + c.Failed + c.Released
	if c.Replayed+ran == 0 {
		return 0
	}
	return float64(c.Replayed) / float64(c.Replayed+ran)
}

// suspectsTracked bounds the memory spent on keys with mismatches.
const suspectsTracked = 256

type counters struct {
	byKind   [eventKinds + 1]atomic.Uint64
	ran      [durationBuckets]atomic.Uint64
	ranTotal atomic.Int64

	mu       sync.Mutex
	rejected map[RejectReason]uint64
	suspects *lru.Cache[Key, mismatches]
}

func newCounters() *counters {
	suspects, err := lru.New[Key, mismatches](suspectsTracked)
	if err != nil {
		panic(err) // only for a size that is not positive
	}
	return &counters{rejected: make(map[RejectReason]uint64), suspects: suspects}
}

func (c *counters) add(e Event) {
	n := uint64(1)
	if e.Kind == EventExpired {
		n = uint64(e.Count)
	}
	c.byKind[e.Kind].Add(n)
	if e.Ran > 0 {
		c.ran[durationBucket(e.Ran)].Add(1)
		c.ranTotal.Add(int64(e.Ran))
	}
	switch e.Kind {
	case EventRejected:
		c.mu.Lock()
		c.rejected[e.Reason]++
		c.mu.Unlock()
	case EventMismatch:
		c.mu.Lock()
		m, _ := c.suspects.Get(e.Key)
		m.add(e.Fingerprint)
		c.suspects.Add(e.Key, m)
		c.mu.Unlock()
	}
}

func (c *counters) snapshot() Counters {
	get := func(k EventKind) uint64 { return c.byKind[k].Load() }
	s := Counters{
		Executed: get(EventExecuted), Replayed: get(EventReplayed), InProgress: get(EventInProgress),
		Mismatch: get(EventMismatch), Interrupted: get(EventInterrupted), Released: get(EventReleased),
		Failed: get(EventFailed), Expired: get(EventExpired), LeaseLost: get(EventLeaseLost),
		Rejected: get(EventRejected), StoreError: get(EventStoreError),
		Unprotected: get(EventUnprotected),
		RejectedBy:  make(map[RejectReason]uint64),
		Ran:         make(Durations), RanTotal: time.Duration(c.ranTotal.Load()),
	}
	for i := range c.ran {
		if n := c.ran[i].Load(); n > 0 {
			s.Ran[durationBound(i)] = n
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for reason, n := range c.rejected {
		s.RejectedBy[reason] = n
	}
	for _, key := range c.suspects.Keys() {
		if m, ok := c.suspects.Peek(key); ok {
			s.Suspects = append(s.Suspects, Suspect{Key: key, Mismatches: m.count, Distinct: m.distinct()})
		}
	}
	slices.SortFunc(s.Suspects, func(a, b Suspect) int {
		return cmp.Or(cmp.Compare(b.Distinct, a.Distinct), cmp.Compare(b.Mismatches, a.Mismatches),
			cmp.Compare(a.Key.String(), b.Key.String()))
	})
	s.Suspects = s.Suspects[:min(len(s.Suspects), 10)]
	return s
}

// mismatches counts the calls that came with other content and estimates how
// many contents there were by linear counting in one word: 16 bytes a key, and
// no fingerprint is kept.
type mismatches struct {
	count uint64
	seen  uint64
}

func (m *mismatches) add(fp Fingerprint) {
	m.count++
	m.seen |= 1 << (fp.digest() % 64)
}

func (m *mismatches) distinct() int {
	zeros := 64 - bits.OnesCount64(m.seen)
	estimate := -64 * math.Log(math.Max(float64(zeros), 1)/64)
	return int(math.Min(math.Round(estimate), float64(m.count)))
}
