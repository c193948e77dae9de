package idemconnect_test

import (
	"context"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"connectrpc.com/connect/v2"
	"connectrpc.com/connect/v2/connecthttp"
	"connectrpc.com/connect/v2/connectinprocess"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemconnect"
	"github.com/idembolt/idem/idemconnect/example/paymentspb"
	"github.com/idembolt/idem/idemconnect/example/paymentspb/paymentspbconnect"
	"github.com/idembolt/idem/idemrpc"
)

// TestClientGetsTheReplyThatWasLost: connections break when the work is done and the reply, or half of it, is on its way.
func TestClientGetsTheReplyThatWasLost(t *testing.T) {
	t.Parallel()
	for name, opts := range protocols {
		for _, half := range []bool{false, true} {
			t.Run(name+map[bool]string{true: ", half of it"}[half], func(t *testing.T) {
				t.Parallel()
				p := new(payments)
				handler := handlerOf(p, protect(t, idemconnect.Config{}))
				var server *httptest.Server
				var calls atomic.Int32
				server = serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if calls.Add(1) > 2 {
						handler.ServeHTTP(w, r)
						return
					}
					reply := httptest.NewRecorder()
					handler.ServeHTTP(reply, r)
					if half {
						maps.Copy(w.Header(), reply.Header())
						_, _ = w.Write(reply.Body.Bytes()[:reply.Body.Len()/2])
						_ = http.NewResponseController(w).Flush()
					}
					server.CloseClientConnections()
				}))
				retry := idemconnect.NewClient(idemconnect.ClientConfig{Tries: 2})
				client := clientOf(http2(t), server.URL, opts, retry, retry) // twice, which a program may do by mistake
				reply, err := client.Charge(t.Context(), order("17", 1))
				require.NoError(t, err)
				require.Equal(t, "charge of 17", reply.GetId())
				require.EqualValues(t, 1, p.runs.Load())
				require.EqualValues(t, 3, calls.Load())
			})
		}
	}
}

func TestKeysOfTheClient(t *testing.T) {
	t.Parallel()
	p := &payments{chargeAll: chargeEach}
	var mu sync.Mutex
	var keys []string
	handler := handlerOf(p, protect(t, idemconnect.Config{Methods: map[string]idemrpc.Mode{paymentspbconnect.PaymentsChargeAllProcedure: idemrpc.Allow}}))
	server := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		keys = append(keys, r.Header.Get("Idempotency-Key"))
		mu.Unlock()
		handler.ServeHTTP(w, r)
	}))
	client := clientOf(server.Client(), server.URL, nil, idemconnect.NewClient(idemconnect.ClientConfig{}))
	ctx, info := connect.NewClientContext(t.Context())
	request := order("17", 1)
	for range 2 { // the same request twice is two calls
		_, err := client.Charge(ctx, request)
		require.NoError(t, err)
	}
	require.EqualValues(t, 2, p.runs.Load())
	require.Len(t, slices.Compact(slices.Clone(keys)), 2)

	info.RequestHeader().Set("Idempotency-Key", "own")
	for range 2 {
		_, err := client.Charge(ctx, request)
		require.NoError(t, err)
	}
	require.Equal(t, []string{"own", "own"}, keys[2:])
	require.EqualValues(t, 3, p.runs.Load())

	for range 2 {
		_, err := client.Charge(idemconnect.WithKey(t.Context(), "order-18"), order("18", 1))
		require.NoError(t, err)
		_, err = client.Find(t.Context(), new(paymentspb.FindRequest))
		require.NoError(t, err)
		require.NoError(t, chargeAll(idemconnect.WithKey(t.Context(), "all"), t, client, order("1", 1)).err)
	}
	require.Equal(t, []string{`"order-18"`, "", `"all"`}, keys[4:7])
	require.EqualValues(t, 3+1+2+1, p.runs.Load())

	before := len(keys)
	var refused *idem.KeyError
	_, err := client.Charge(idemconnect.WithKey(t.Context(), ""), order("17", 1))
	require.ErrorAs(t, err, &refused)
	_, err = client.ChargeAll(idemconnect.WithKey(t.Context(), "ü"), new(paymentspb.ChargeAllRequest))
	require.ErrorAs(t, err, &refused)
	require.Len(t, keys, before)
}

func TestCallerSeesTheLastTry(t *testing.T) {
	t.Parallel()
	var calls atomic.Int32
	p := &payments{charge: func(ctx context.Context, _ *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) {
		info, _ := connect.CallInfoForServerContext(ctx)
		if calls.Add(1) == 1 {
			info.ResponseHeader().Set("First", "1")
			return nil, connect.NewError(connect.CodeUnavailable, "later")
		}
		info.ResponseHeader().Set("Tenant", info.RequestHeader().Get("Tenant"))
		info.ResponseTrailer().Set("Cost", "7")
		return &paymentspb.ChargeReply{Id: "1"}, nil
	}}
	ctx, info := connect.NewClientContext(t.Context())
	info.RequestHeader().Set("Tenant", "shop")
	_, err := clientOf(http2(t), serve(t, handlerOf(p)).URL, nil, idemconnect.NewClient(idemconnect.ClientConfig{})).Charge(ctx, order("17", 1))
	require.NoError(t, err)
	require.False(t, info.ResponseHeader().Has("First"))
	require.Equal(t, "shop", info.ResponseHeader().Get("Tenant"))
	require.Equal(t, "7", info.ResponseTrailer().Get("Cost"))
	require.Equal(t, connect.ProtocolNameConnect, info.Protocol)
	require.Positive(t, info.SendStats.Size)
	require.Positive(t, info.ReceiveStats.Size)
	exchange, _ := connecthttp.ClientInfoForContext(ctx)
	require.Equal(t, http.StatusOK, exchange.ResponseStatus())
}

func TestStreamTakesHeadersUntilItsFirstUse(t *testing.T) {
	t.Parallel()
	p := new(payments)
	s := protect(t, idemconnect.Config{
		Credentials: []string{"Authorization"},
		Methods:     map[string]idemrpc.Mode{paymentspbconnect.PaymentsChargeEachProcedure: idemrpc.Require},
	})
	client := clientOf(http2(t), serve(t, handlerOf(p, s)).URL, nil, idemconnect.NewClient(idemconnect.ClientConfig{}))
	for _, call := range [][2]string{{"a", "executed"}, {"b", "executed"}, {"a", "replayed"}} {
		ctx, info := connect.NewClientContext(t.Context())
		stream, err := client.ChargeEach(idemconnect.WithKey(ctx, call[0]))
		require.NoError(t, err)
		info.RequestHeader().Set("Authorization", "Bearer ann")
		require.NoError(t, stream.Send(order("1", 1)))
		require.NoError(t, stream.CloseSend())
		_, err = stream.Receive()
		require.NoError(t, err)
		_, err = stream.Receive()
		require.ErrorIs(t, err, io.EOF)
		require.NoError(t, stream.Close())
		require.Equal(t, call[1], keyStatus(info))
		require.False(t, info.RequestHeader().Has("Idempotency-Key"))
	}
}

func TestInProcessTransport(t *testing.T) {
	t.Parallel()
	p := new(payments)
	transport := connectinprocess.New(serverOf(p, protect(t, idemconnect.Config{})))
	client := paymentspbconnect.NewPaymentsClient(connect.NewClient(transport, idemconnect.NewClient(idemconnect.ClientConfig{})))
	for _, want := range []string{"executed", "replayed"} {
		ctx, info := connect.NewClientContext(idemconnect.WithKey(t.Context(), "k"))
		reply, err := client.Charge(ctx, order("17", 1))
		require.NoError(t, err)
		require.Equal(t, "charge of 17", reply.GetId())
		require.Equal(t, want, keyStatus(info))
	}
}
