package idemconnect_test

import (
	"context"
	"errors"
	"net/http"
	"runtime"
	"slices"
	"testing"

	"connectrpc.com/connect"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemconnect"
	"github.com/idembolt/idem/idemconnect/example/paymentspb"
	"github.com/idembolt/idem/idemconnect/example/paymentspb/paymentspbconnect"
	"github.com/idembolt/idem/idemrpc"
)

// keyLog is a connect.HTTPClient that records the key of each request and fails it.
type keyLog struct{ keys []string }

func (l *keyLog) Do(r *http.Request) (*http.Response, error) {
	l.keys = append(l.keys, r.Header.Get("Idempotency-Key"))
	return nil, errors.New("lost")
}

// send makes a call through a new client, whose first interceptor tries twice, and returns the key of both tries.
func (l *keyLog) send(ctx context.Context, t *testing.T, request *connect.Request[paymentspb.ChargeRequest], opts ...connect.ClientOption) string {
	t.Helper()
	twice := connect.UnaryInterceptorFunc(func(next connect.UnaryFunc) connect.UnaryFunc {
		return func(ctx context.Context, r connect.AnyRequest) (connect.AnyResponse, error) {
			_, _ = next(ctx, r)
			runtime.GC()
			return next(ctx, r)
		}
	})
	keys := idemconnect.NewClient(idemconnect.ClientConfig{Tries: 1, Methods: map[string]idemrpc.Mode{"/": idemrpc.Require}})
	client := connect.NewClient[paymentspb.ChargeRequest, paymentspb.ChargeReply](l, "http://localhost"+paymentspbconnect.PaymentsChargeProcedure,
		connect.WithInterceptors(twice, keys), connect.WithClientOptions(opts...))
	l.keys = nil
	_, err := client.CallUnary(ctx, request)
	require.ErrorContains(t, err, "lost")
	require.Len(t, l.keys, 2)
	require.NotEmpty(t, l.keys[0])
	require.Equal(t, l.keys[0], l.keys[1], "a retry keeps the key")
	return l.keys[0]
}

func TestFailedRequestSentAgainIsAnotherCall(t *testing.T) {
	t.Parallel()
	log, request := new(keyLog), connect.NewRequest(order("17", 1))
	keys := []string{
		log.send(t.Context(), t, request),
		log.send(t.Context(), t, request, connect.WithGRPC()),
		log.send(idemconnect.WithKey(t.Context(), "given"), t, request),
		log.send(t.Context(), t, request, connect.WithGRPCWeb()),
		log.send(t.Context(), t, request, connect.WithHTTPGet(), connect.WithIdempotency(connect.IdempotencyNoSideEffects)),
		log.send(t.Context(), t, request),
	}
	require.Len(t, slices.Compact(slices.Sorted(slices.Values(keys))), len(keys))
}

func TestKeySetByTheProgramIsKept(t *testing.T) {
	t.Parallel()
	log, request := new(keyLog), connect.NewRequest(order("17", 1))
	first := log.send(t.Context(), t, request)
	request.Header().Set("Idempotency-Key", first)
	require.Equal(t, first, log.send(t.Context(), t, request))

	request = connect.NewRequest(order("17", 1))
	log.send(t.Context(), t, request)
	request.Header()["Idempotency-Key"][0] = "in place"
	require.Equal(t, "in place", log.send(t.Context(), t, request))
}
