package idemconnect_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"syscall"
	"testing"

	"connectrpc.com/connect"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemconnect"
	"github.com/idembolt/idem/idemconnect/example/paymentspb/paymentspbconnect"
)

// refusing is a connect.HTTPClient whose server refuses connections while down is set.
type refusing struct {
	client *http.Client
	down   *atomic.Bool
}

func (r refusing) Do(request *http.Request) (*http.Response, error) {
	if r.down.Load() {
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	}
	return r.client.Do(request)
}

func TestOnlyALostAnswerInterruptsTheCallersKey(t *testing.T) {
	t.Parallel()
	for protocol, opts := range protocols {
		for name, crashes := range map[string]bool{"the server is down": false, "the server charges, then is not back": true} {
			t.Run(protocol+"/"+name, func(t *testing.T) {
				var down atomic.Bool
				down.Store(!crashes)
				started := serve(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
					server, _ := r.Context().Value(http.ServerContextKey).(*http.Server)
					down.Store(true)
					_ = server.Close()
				}))
				client := paymentspbconnect.NewPaymentsClient(refusing{http2(t), &down}, started.URL, connect.WithClientOptions(opts...),
					connect.WithInterceptors(idemconnect.NewClient(idemconnect.ClientConfig{Tries: 2})))
				guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
				require.NoError(t, err)
				defer func() { require.NoError(t, guard.Close()) }()
				_, err = idem.Do(t.Context(), guard, idem.Key{Scope: "charge", ID: "17"}, nil, func(ctx context.Context, _ *idem.Attempt) (int, error) {
					_, err := client.Charge(ctx, order("17", 1))
					return 0, err
				})
				require.ErrorIs(t, err, syscall.ECONNREFUSED)
				require.Equal(t, crashes, errors.Is(err, idem.ErrInterrupted), "%v", err)
			})
		}
	}
}

func TestHandlersCodeDecidesAboutABrokenExchange(t *testing.T) {
	t.Parallel()
	for code, want := range map[connect.Code]string{
		connect.CodeUnknown: "interrupted", connect.CodeInternal: "interrupted", connect.CodeUnavailable: "interrupted",
		connect.CodeInvalidArgument: "executed", connect.CodeUnauthenticated: "released",
	} {
		ctx, _ := keyed(t, "k")
		_, err := guarded(t, failing(connect.NewError(code, io.ErrUnexpectedEOF)), idemconnect.Config{}).Charge(ctx, order("17", 1))
		var received *connect.Error
		require.ErrorAs(t, err, &received)
		require.Equal(t, want, received.Meta().Get("Idempotency-Status"), code)
	}
}
