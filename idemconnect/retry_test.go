package idemconnect_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"

	"connectrpc.com/connect/v2"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemconnect"
	"github.com/idembolt/idem/idemconnect/example/paymentspb"
	"github.com/idembolt/idem/idemconnect/example/paymentspb/paymentspbconnect"
)

func failing(err error) *payments {
	return &payments{charge: func(context.Context, *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) { return nil, err }}
}

// resending is an interceptor that sends each unary call several times, whatever its outcome.
func resending(times int, before func()) connect.ClientInterceptor {
	return func(next connect.ClientFunc) connect.ClientFunc {
		return func(ctx context.Context, spec connect.Spec) (connect.ClientStream, error) {
			return &resent{times: times, open: func() (connect.ClientStream, error) {
				before()
				runtime.GC()
				return next(ctx, spec)
			}}, nil
		}
	}
}

type resent struct {
	times   int
	open    func() (connect.ClientStream, error)
	request any
}

func (*resent) SendHeaders() error { return nil }
func (*resent) CloseSend() error   { return nil }
func (*resent) Close() error       { return nil }

func (r *resent) Send(request any) error {
	r.request = request
	return nil
}

func (r *resent) Receive(reply any) (err error) {
	for range r.times {
		var stream connect.ClientStream
		if stream, err = r.open(); err == nil {
			err = errors.Join(stream.Send(r.request), stream.CloseSend(), stream.Receive(reply), stream.Close())
		}
	}
	return err
}

func TestRetryInterceptorOutside(t *testing.T) {
	t.Parallel()
	lost := connect.NewError(connect.CodeUnavailable, "lost")
	for protocol, opts := range protocols {
		for name, tt := range map[string]struct {
			service      *payments
			change, runs int64
		}{
			"retries":            {failing(lost), 0, 1},
			"different messages": {failing(lost), 1, 3},
			"after success":      {new(payments), 0, 3},
		} {
			t.Run(protocol+"/"+name, func(t *testing.T) {
				request := order("17", 1)
				client := clientOf(http2(t), serve(t, handlerOf(tt.service, protect(t, idemconnect.Config{}))).URL, opts,
					resending(3, func() { request.Cents += tt.change }), idemconnect.NewClient(idemconnect.ClientConfig{Tries: 1}))
				ctx, _ := connect.NewClientContext(t.Context())
				for call := range int64(2) { // the same request again is another call
					_, _ = client.Charge(ctx, request)
					require.Equal(t, (call+1)*tt.runs, tt.service.runs.Load())
				}
			})
		}
	}
}

func TestGRPCWebErrorsAreTrailersOnly(t *testing.T) {
	t.Parallel()
	handler := handlerOf(failing(connect.NewError(connect.CodeNotFound, "")), protect(t, idemconnect.Config{}))
	for _, want := range []string{"executed", "replayed"} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, paymentspbconnect.PaymentsChargeProcedure, strings.NewReader("\x00\x00\x00\x00\x00"))
		r.Header = http.Header{"Content-Type": {"application/grpc-web"}, "Idempotency-Key": {"k"}}
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, r)
		require.Equal(t, "5", w.Header().Get("Grpc-Status"))
		require.Equal(t, want, w.Header().Get("Idempotency-Status"))
	}
}

func TestInvalidUTF8ErrorReplays(t *testing.T) {
	t.Parallel()
	client := guarded(t, failing(connect.NewError(connect.CodeNotFound, "caf\xe9\xff")), idemconnect.Config{})
	for range 2 {
		ctx, _ := keyed(t, "k")
		_, err := client.Charge(ctx, order("17", 1))
		require.EqualError(t, err, "not_found: caf\ufffd\ufffd")
	}
}
