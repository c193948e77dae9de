package idemconnect_test

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"testing"

	"connectrpc.com/connect/v2"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemconnect"
	"github.com/idembolt/idem/idemconnect/example/paymentspb"
	"github.com/idembolt/idem/idemconnect/example/paymentspb/paymentspbconnect"
)

// keyLog is a connecthttp.HTTPClient that records the key of each request and fails it.
type keyLog struct {
	client paymentspbconnect.PaymentsClient
	keys   []string
}

// newKeyLog returns a log with a client whose first interceptor tries twice.
func newKeyLog() *keyLog {
	l := new(keyLog)
	l.client = clientOf(l, "http://localhost", nil, resending(2, func() {}), idemconnect.NewClient(idemconnect.ClientConfig{Tries: 1}))
	return l
}

func (l *keyLog) Do(r *http.Request) (*http.Response, error) {
	l.keys = append(l.keys, r.Header.Get("Idempotency-Key"))
	return nil, errors.New("lost")
}

// send makes a call, and returns the key of both tries.
func (l *keyLog) send(ctx context.Context, t *testing.T, request *paymentspb.ChargeRequest) string {
	t.Helper()
	l.keys = nil
	_, err := l.client.Charge(ctx, request)
	require.ErrorContains(t, err, "lost")
	require.Len(t, l.keys, 2)
	require.NotEmpty(t, l.keys[0])
	require.Equal(t, l.keys[0], l.keys[1], "a retry keeps the key")
	return l.keys[0]
}

func TestFailedRequestSentAgainIsAnotherCall(t *testing.T) {
	t.Parallel()
	log, request := newKeyLog(), order("17", 1)
	ctx, info := connect.NewClientContext(t.Context())
	keys := []string{
		log.send(ctx, t, request),
		log.send(ctx, t, request),
		log.send(idemconnect.WithKey(ctx, "given"), t, request),
		log.send(ctx, t, request),
		log.send(t.Context(), t, request),
	}
	require.Len(t, slices.Compact(slices.Sorted(slices.Values(keys))), len(keys))
	require.Zero(t, info.RequestHeader().Len())
}

func TestKeySetByTheProgramIsKept(t *testing.T) {
	t.Parallel()
	log := newKeyLog()
	ctx, info := connect.NewClientContext(t.Context())
	log.send(ctx, t, order("17", 1))
	info.RequestHeader().Set("Idempotency-Key", "own")
	require.Equal(t, "own", log.send(ctx, t, order("17", 1)))
}
