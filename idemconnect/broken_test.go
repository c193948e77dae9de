package idemconnect_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"sync/atomic"
	"testing"

	"connectrpc.com/connect"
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

func clientFor(t *testing.T, s rpctest.Setup, protocol []connect.ClientOption) func(context.Context) error {
	t.Helper()
	p := &payments{charge: func(ctx context.Context, _ *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) {
		answer := s.Handle(ctx)
		failure := connect.NewError(connect.Code(answer.Code), errors.New("no"))
		if answer.RetryInfo {
			info, err := connect.NewErrorDetail(new(errdetails.RetryInfo))
			assert.NoError(t, err)
			failure.AddDetail(info)
		}
		return nil, failure
	}}
	config := idemconnect.ClientConfig{Tries: 2}
	if s.Mode == rpctest.Unkeyed {
		config.Methods = map[string]idemrpc.Mode{paymentspbconnect.PaymentsChargeProcedure: idemrpc.Pass}
	}
	opts := []connect.ClientOption{connect.WithClientOptions(protocol...)}
	if s.Mode != rpctest.Plain {
		opts = append(opts, connect.WithInterceptors(idemconnect.NewClient(config)))
	}
	link := http2(t)
	link.Transport.(*http.Transport).DialContext = func(ctx context.Context, _, address string) (net.Conn, error) { return s.Dial(ctx, address) }
	client := paymentspbconnect.NewPaymentsClient(link, serve(t, handlerOf(p)).URL, opts...)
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
			client := paymentspbconnect.NewPaymentsClient(server.Client(), server.URL, protocols[protocol]...)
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
		ctx, _ := keyed(t, "k")
		_, err := guarded(t, failing(connect.NewError(code, io.ErrUnexpectedEOF)), idemconnect.Config{}).Charge(ctx, order("17", 1))
		var received *connect.Error
		require.ErrorAs(t, err, &received)
		require.Equal(t, want, received.Meta().Get("Idempotency-Status"), code)
	}
}
