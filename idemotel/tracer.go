// Package idemotel makes the calls of package idem part of what OpenTelemetry shows.
//
// A Tracer has a span for every attempt, and repeats lead to the attempt that did the work:
//
//	guard, err := idem.Open("payments.db", idem.WithTracer(idemotel.NewTracer(nil)))
//
// Metrics has the metrics of idem for a meter provider:
//
//	metrics, err := idemotel.NewMetrics(guard, nil)
//	defer metrics.Close()
package idemotel

import (
	"context"
	"strings"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/baggage"
	"go.opentelemetry.io/otel/codes"
	semconv "go.opentelemetry.io/otel/semconv/v1.37.0"
	"go.opentelemetry.io/otel/trace"

	"github.com/idembolt/idem"
)

// scope is the name of the instrumentation.
const scope = "github.com/idembolt/idem/idemotel"

// Names of attributes.
const (
	attemptNumber = attribute.Key("idem.attempt.number")
	attemptFence  = attribute.Key("idem.attempt.fence")
	outcome       = attribute.Key("idem.outcome")
	recordTraceID = attribute.Key("idem.record.trace_id")
)

// BaggageTraceID is the member of the baggage that has the trace id of a call, where that is not the one of its span.
const BaggageTraceID = "idem.trace_id"

// Tracer follows the calls of a guard, see idem.WithTracer. It is safe for concurrent use.
//
// Each attempt is a span "idem attempt" below the one that the caller is in, and the function gets a context within it, with the
// baggage of the caller. A trace id that the call was given from elsewhere, as by idem.WithTraceID, is added to that as
// BaggageTraceID, so that the services which the function calls know the request by it, too.
//
// The attributes of the span are the scope of the key, a hash of its id, the number of the attempt, its fencing number, and the
// outcome. The messages of errors are not among them, since they may quote what is private.
//
// A call that an earlier attempt has answered, or turned away, has no span of its own. The one that
// the caller is in gets a link to the span of that attempt, also if that was in another process,
// long ago. It gets the attribute idem.record.trace_id instead where only the trace is known: the
// attempt still runs, crashed early, had a trace id from elsewhere, or was not sampled.
type Tracer struct{ tracer trace.Tracer }

var _ idem.Tracer = (*Tracer)(nil)

// NewTracer returns a tracer with spans of p. Nil is the global provider.
func NewTracer(p trace.TracerProvider) *Tracer {
	if p == nil {
		p = otel.GetTracerProvider()
	}
	return &Tracer{p.Tracer(scope)}
}

// TraceID implements idem.Tracer.
func (t *Tracer) TraceID(ctx context.Context) string {
	if c := trace.SpanContextFromContext(ctx); c.HasTraceID() {
		return c.TraceID().String()
	}
	return ""
}

// Begin implements idem.Tracer.
func (t *Tracer) Begin(ctx context.Context, a *idem.Attempt) (context.Context, string, func(idem.Event)) {
	ctx, span := t.tracer.Start(ctx, "idem attempt")
	traceID := place(span.SpanContext())
	if own := a.TraceID(); own != "" && own != span.SpanContext().TraceID().String() {
		ctx, traceID = withBaggage(ctx, own), "" // the record keeps its own
	}
	if span.IsRecording() {
		span.SetAttributes(attemptNumber.Int(a.Number()), attemptFence.Int64(int64(a.Version())))
		for _, part := range a.Key().LogValue().Group() { // scope and id_hash: traces are read by more people than the store, too
			span.SetAttributes(attribute.String("idem.key."+part.Key, part.Value.String()))
		}
	}
	return ctx, traceID, func(e idem.Event) {
		span.SetAttributes(outcome.String(e.Kind.String()))
		if e.Err != nil {
			span.SetAttributes(semconv.ErrorType(e.Err))
			span.SetStatus(codes.Error, e.Kind.String())
		}
		span.End()
	}
}

// Answered implements idem.Tracer.
func (t *Tracer) Answered(ctx context.Context, e idem.Event) {
	span := trace.SpanFromContext(ctx)
	if !span.IsRecording() || e.RecordTraceID == "" {
		return
	}
	if of := spanContext(e.RecordTraceID); of.IsValid() {
		span.AddLink(trace.Link{SpanContext: of, Attributes: []attribute.KeyValue{outcome.String(e.Kind.String())}})
		return
	}
	span.SetAttributes(recordTraceID.String(e.RecordTraceID))
}

// withBaggage adds the trace id of a call. One that is no text is left out, since baggage cannot carry it.
func withBaggage(ctx context.Context, traceID string) context.Context {
	member, err := baggage.NewMemberRaw(BaggageTraceID, traceID)
	if err != nil {
		return ctx
	}
	all, err := baggage.FromContext(ctx).SetMember(member)
	if err != nil {
		return ctx
	}
	return baggage.ContextWithBaggage(ctx, all)
}

// place is what a record keeps of the span of its attempt: the ids of trace and span, as the header b3 of Zipkin has them. It is ""
// for a span that is not sampled, which nobody will find.
func place(c trace.SpanContext) string {
	if !c.IsSampled() {
		return ""
	}
	return c.TraceID().String() + "-" + c.SpanID().String()
}

// spanContext reads what place has written. It is not valid for any other text.
func spanContext(place string) trace.SpanContext {
	traceID, spanID, _ := strings.Cut(place, "-")
	c := trace.SpanContextConfig{TraceFlags: trace.FlagsSampled, Remote: true}
	var err error
	if c.TraceID, err = trace.TraceIDFromHex(traceID); err != nil {
		return trace.SpanContext{}
	}
	if c.SpanID, err = trace.SpanIDFromHex(spanID); err != nil {
		return trace.SpanContext{}
	}
	return trace.NewSpanContext(c)
}
