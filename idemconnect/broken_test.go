package idemconnect_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"sync/atomic"
	"testing"

	"connectrpc.com/connect/v2"
	"connectrpc.com/connect/v2/connecthttp"
	"connectrpc.com/connect/v2/connectproto"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/genproto/googleapis/rpc/errdetails"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemconnect"
	"github.com/idembolt/idem/idemconnect/example/paymentspb"
	"github.com/idembolt/idem/idemconnect/example/paymentspb/paymentspbconnect"
	"github.com/idembolt/idem/idemrpc"
	"github.com/idembolt/idem/internal/testkit/rpctest"
)

func clientFor(t *testing.T, s rpctest.Setup, protocol []connecthttp.Option) func(context.Context) error {
	t.Helper()
	p := &payments{charge: func(ctx context.Context, _ *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) {
		answer := s.Handle(ctx)
		failure := connect.NewError(connect.Code(answer.Code), "no")
		if answer.RetryInfo {
			info, err := connectproto.NewErrorDetail(new(errdetails.RetryInfo))
			assert.NoError(t, err)
			failure = failure.WithDetail(info)
		}
		return nil, failure
	}}
	config := idemconnect.ClientConfig{Tries: 2}
	if s.Mode == rpctest.Unkeyed {
		config.Methods = map[string]idemrpc.Mode{paymentspbconnect.PaymentsChargeProcedure: idemrpc.Pass}
	}
	var with []connect.ClientInterceptor
	if s.Mode != rpctest.Plain {
		with = append(with, idemconnect.NewClient(config))
	}
	link := http2(t)
	link.Transport.(*http.Transport).DialContext = func(ctx context.Context, _, address string) (net.Conn, error) { return s.Dial(ctx, address) }
	client := clientOf(link, serve(t, handlerOf(p)).URL, protocol, with...)
	return func(ctx context.Context) error {
		if s.Mode == rpctest.GivenKey {
			ctx = idemconnect.WithKey(ctx, "k")
		}
		_, err := client.Charge(ctx, order("17", 1))
		return err
	}
}

func TestClientErrors(t *testing.T) {
	t.Parallel()
	for protocol, opts := range protocols {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			rpctest.ClientErrors(t, rpctest.Adapter{Start: func(t *testing.T, s rpctest.Setup) func(context.Context) error {
				t.Helper()
				return clientFor(t, s, opts)
			}})
		})
	}
}

func TestAnswerThatIsCutAtAnyByteIsUnknown(t *testing.T) {
	t.Parallel()
	for _, protocol := range []string{"Connect", "Connect with JSON", "gRPC-Web"} { // those of HTTP/1
		t.Run(protocol, func(t *testing.T) {
			var keep, size atomic.Int64
			server := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				reply := httptest.NewRecorder()
				handlerOf(new(payments)).ServeHTTP(reply, r)
				response := reply.Result()
				response.ContentLength = int64(reply.Body.Len())
				answer, err := httputil.DumpResponse(response, true)
				assert.NoError(t, err)
				size.Store(int64(len(answer)))
				if conn, _, err := http.NewResponseController(w).Hijack(); assert.NoError(t, err) {
					_, _ = conn.Write(answer[:min(keep.Load(), size.Load()-1)])
					_ = conn.Close()
				}
			}))
			client := clientOf(server.Client(), server.URL, protocols[protocol])
			for ; keep.Load() <= size.Load(); keep.Add(1) {
				_, err := client.Charge(t.Context(), order("17", 1))
				require.Error(t, err)
				assert.Equal(t, idem.OutcomeUnknown, idem.Classify(err), "after %d bytes: %v", keep.Load(), err)
			}
		})
	}
}

func TestHandlersCodeDecidesAboutABrokenExchange(t *testing.T) {
	t.Parallel()
	for code, want := range map[connect.Code]string{
		connect.CodeUnknown: "interrupted", connect.CodeInternal: "interrupted", connect.CodeUnavailable: "interrupted",
		connect.CodeInvalidArgument: "executed", connect.CodeUnauthenticated: "released",
	} {
		ctx, info := keyed(t, "k")
		_, err := guarded(t, failing(connect.NewError(code, "").WithCause(io.ErrUnexpectedEOF)), idemconnect.Config{}).Charge(ctx, order("17", 1))
		require.Error(t, err)
		require.Equal(t, want, keyStatus(info), code)
	}
}

func TestErrorsThatNoServerSent(t *testing.T) {
	t.Parallel()
	_, badURL := clientOf(http.DefaultClient, "http://[", nil).Charge(t.Context(), order("17", 1))
	require.Equal(t, connect.CodeUnavailable, connect.CodeOf(badURL))
	unavailable := connect.NewError(connect.CodeUnavailable, "")
	for name, tt := range map[string]struct {
		err  error
		want idem.Outcome
	}{
		"a bad URL":       {badURL, idem.OutcomeNothing},
		"nil":             {(*connect.Error)(nil), idem.OutcomeNothing},
		"zero":            {new(connect.Error), idem.OutcomeNothing},
		"an empty detail": {unavailable.WithDetail(new(connect.ErrorDetail)), idem.OutcomeUnknown},
		"a type's URL":    {unavailable.WithDetail(&connect.ErrorDetail{Type: "type.googleapis.com/google.rpc.RetryInfo"}), idem.OutcomeNothing},
	} {
		require.Equal(t, tt.want, idem.Classify(tt.err), name)
	}
}
