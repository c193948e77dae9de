package idemconnect_test

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"testing"

	"connectrpc.com/connect/v2"
	"connectrpc.com/connect/v2/connectproto"
	"github.com/stretchr/testify/require"
	"google.golang.org/genproto/googleapis/rpc/errdetails"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemconnect"
	"github.com/idembolt/idem/idemconnect/example/paymentspb"
	_ "github.com/idembolt/idem/internal/testkit/steadyhttp"
)

func TestOnlyRandomKeysMatchContextErrors(t *testing.T) {
	t.Parallel()
	keys := idemconnect.NewClient(idemconnect.ClientConfig{})
	for _, code := range []connect.Code{connect.CodeDeadlineExceeded, connect.CodeCanceled, connect.CodeInternal} {
		inHeader, _ := keyed(t, "k")
		for key, ctx := range map[string]context.Context{
			"random": t.Context(), "WithKey": idemconnect.WithKey(t.Context(), "k"), "header": inHeader,
		} {
			t.Run(code.String()+"/"+key, func(t *testing.T) {
				info, err := connectproto.NewErrorDetail(&errdetails.ErrorInfo{Reason: "SLOW"})
				require.NoError(t, err)
				sent := connect.NewError(code, "too late")
				sent = sent.WithDetail(info)
				p := &payments{charge: func(context.Context, *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) {
					return nil, sent
				}}
				_, err = clientOf(http2(t), serve(t, handlerOf(p)).URL, nil, keys).Charge(ctx, order("17", 1))

				require.Equal(t, key == "random" && code == connect.CodeDeadlineExceeded, errors.Is(err, context.DeadlineExceeded))
				require.Equal(t, key == "random" && code == connect.CodeCanceled, errors.Is(err, context.Canceled))
				var received *connect.Error
				require.ErrorAs(t, err, &received)
				require.EqualError(t, err, sent.Error())
				require.True(t, received.IsRemote())
				require.Equal(t, "SLOW", detail[*errdetails.ErrorInfo](t, err).GetReason())
			})
		}
	}
}

// whileReading is a connecthttp.HTTPClient that calls a function when Connect waits for the body of a response.
type whileReading func()

func (f whileReading) Do(request *http.Request) (*http.Response, error) {
	response, err := http.DefaultClient.Do(request)
	if err == nil {
		response.Body = watchedBody{response.Body, f}
	}
	return response, err
}

type watchedBody struct {
	io.ReadCloser
	onRead func()
}

func (b watchedBody) Read(p []byte) (int, error) {
	b.onRead()
	return b.ReadCloser.Read(p)
}

func TestCancelledCallIsNotSentUnderAnotherKey(t *testing.T) {
	t.Parallel()
	keys := idemconnect.NewClient(idemconnect.ClientConfig{})
	sibling := errors.New("a sibling failed")
	for protocol, opts := range protocols {
		for name, cause := range map[string]error{"no cause": nil, "plain cause": sibling, "marked cause": idem.Retryable(sibling)} {
			t.Run(protocol+"/"+name, func(t *testing.T) {
				p := new(payments)
				server := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					reply := httptest.NewRecorder()
					handlerOf(p).ServeHTTP(reply, r)
					maps.Copy(w.Header(), reply.Header())
					_ = http.NewResponseController(w).Flush()
					<-t.Context().Done()
				}))
				first, cancel := context.WithCancelCause(t.Context())
				defer cancel(nil)
				client := clientOf(whileReading(func() { cancel(cause) }), server.URL, opts, keys)
				guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
				require.NoError(t, err)
				t.Cleanup(func() { require.NoError(t, guard.Close()) })
				charge := func(ctx context.Context, _ *idem.Attempt) (*paymentspb.ChargeReply, error) {
					return client.Charge(ctx, order("17", 1))
				}
				for _, ctx := range []context.Context{first, t.Context()} {
					_, err := idem.Do(ctx, guard, idem.Key{Scope: "charge", ID: "17"}, nil, charge)
					require.ErrorIs(t, err, idem.ErrInterrupted)
				}
				require.EqualValues(t, 1, p.runs.Load())
			})
		}
	}
}
