package idemotel_test

import (
	"context"
	"fmt"

	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemotel"
)

// A request is sent twice. The span of the second one has a link to the attempt that the first one made.
func ExampleNewTracer() {
	ctx, ended := context.Background(), tracetest.NewSpanRecorder()
	traces := sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(ended))
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}), idem.WithTracer(idemotel.NewTracer(traces)))
	if err != nil {
		panic(err)
	}
	defer guard.Close()
	for range 2 {
		ctx, request := traces.Tracer("shop").Start(ctx, "POST /charges")
		_, err := idem.Do(ctx, guard, idem.Key{Scope: "charge", ID: "order-17"}, nil,
			func(context.Context, *idem.Attempt) (string, error) { return "charged", nil })
		if err != nil {
			panic(err)
		}
		request.End()
	}
	spans := ended.Ended()
	for _, span := range spans {
		fmt.Println(span.Name(), len(span.Links()))
	}
	fmt.Println(spans[2].Links()[0].SpanContext.SpanID() == spans[0].SpanContext().SpanID())
	// Output:
	// idem attempt 0
	// POST /charges 0
	// POST /charges 1
	// true
}

func ExampleNewMetrics() {
	ctx, reader := context.Background(), sdkmetric.NewManualReader() // in a service: a periodic one that sends them
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	if err != nil {
		panic(err)
	}
	defer guard.Close()
	metrics, err := idemotel.NewMetrics(guard, sdkmetric.NewMeterProvider(sdkmetric.WithReader(reader)))
	if err != nil {
		panic(err)
	}
	defer metrics.Close()

	var all metricdata.ResourceMetrics
	if err := reader.Collect(ctx, &all); err != nil {
		panic(err)
	}
	for _, metric := range all.ScopeMetrics[0].Metrics {
		fmt.Println(metric.Name, metric.Unit)
	}
	// Unordered output:
	// idem.calls {call}
	// idem.rejected_calls {call}
	// idem.expired_records {record}
	// idem.attempts_in_progress {attempt}
	// idem.attempts_interrupted {attempt}
	// idem.attempts_retryable {attempt}
}
