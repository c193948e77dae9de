package idem

import (
	"context"
)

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
