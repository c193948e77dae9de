package idemconnect_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"connectrpc.com/connect/v2"
	"connectrpc.com/connect/v2/connecthttp"
	"connectrpc.com/connect/v2/connectproto"
	"github.com/stretchr/testify/require"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemconnect"
	"github.com/idembolt/idem/idemconnect/example/paymentspb"
	"github.com/idembolt/idem/idemconnect/example/paymentspb/paymentspbconnect"
	"github.com/idembolt/idem/idemrpc"
)

func TestRepeatGetsTheSameReply(t *testing.T) {
	t.Parallel()
	for name, opts := range protocols {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := &payments{charge: func(ctx context.Context, r *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) {
				info, _ := connect.CallInfoForServerContext(ctx)
				info.ResponseHeader().Set("Region", "eu")
				info.ResponseHeader().Set("Session", "secret")
				info.ResponseTrailer().Set("Cost", "7")
				return &paymentspb.ChargeReply{Id: r.GetOrder(), Receipt: []byte{0, 255}, Labels: map[string]string{"a": "b"}}, nil
			}}
			client := guarded(t, p, idemconnect.Config{StoreHeaders: []string{"region", "cost"}}, opts...)
			var first *paymentspb.ChargeReply
			for _, want := range []string{"executed", "replayed", "replayed"} {
				ctx, info := keyed(t, "k")
				reply, err := client.Charge(ctx, order("17", 1999))
				require.NoError(t, err)
				if first == nil {
					first = reply
				}
				require.True(t, proto.Equal(first, reply), "%v", reply)
				require.Equal(t, []string{want}, info.ResponseHeader().Values("Idempotency-Status"))
				require.Equal(t, want == "replayed", info.ResponseHeader().Get("Idempotent-Replayed") == "true")
				require.Len(t, info.ResponseHeader().Values("Idempotency-Expires"), 1)
				require.Equal(t, []string{"eu"}, info.ResponseHeader().Values("Region"))
				require.Equal(t, want == "executed", info.ResponseHeader().Get("Session") != "")
				require.Equal(t, []string{"7"}, info.ResponseTrailer().Values("Cost"))
			}
			require.Equal(t, "17", first.GetId())
			require.EqualValues(t, 1, p.runs.Load())

			ctx, _ := keyed(t, "k")
			_, err := client.Charge(ctx, order("17", 1))
			requireReason(t, err, connect.CodeInvalidArgument, idemrpc.ReasonMismatch)
			require.Equal(t, "cents", detail[*errdetails.BadRequest](t, err).GetFieldViolations()[0].GetField())
			_, err = client.Charge(t.Context(), order("17", 1))
			requireReason(t, err, connect.CodeInvalidArgument, idemrpc.ReasonKeyMissing)
			require.EqualValues(t, 1, p.runs.Load())
		})
	}
}

// TestOneKeyOverAllProtocols: a call may be sent again in another way.
func TestOneKeyOverAllProtocols(t *testing.T) {
	t.Parallel()
	p := new(payments)
	server := serve(t, handlerOf(p, protect(t, idemconnect.Config{})))
	for name, opts := range protocols {
		ctx, _ := keyed(t, "k")
		reply, err := clientOf(http2(t), server.URL, opts).Charge(ctx, order("17", 1))
		require.NoError(t, err, name)
		require.Equal(t, "charge of 17", reply.GetId(), name)
	}
	require.EqualValues(t, 1, p.runs.Load())
}

func TestErrorsAreReplayedWithDetails(t *testing.T) {
	t.Parallel()
	for name, opts := range protocols {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := &payments{charge: func(ctx context.Context, r *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) {
				declined := connect.NewError(connect.CodeFailedPrecondition, "card declined")
				info, err := connectproto.NewErrorDetail(&errdetails.ErrorInfo{Reason: "DECLINED", Domain: "payments"})
				declined = declined.WithDetail(info)
				call, _ := connect.CallInfoForServerContext(ctx)
				call.ResponseHeader().Set("Region", "eu")
				if r.GetCents() == 0 {
					return nil, idem.Permanent(declined)
				}
				return nil, errors.Join(err, declined)
			}}
			client := guarded(t, p, idemconnect.Config{StoreHeaders: []string{"region"}}, opts...)
			for cents, key := range []string{"marked", "by its status"} {
				for _, want := range []string{"executed", "replayed", "replayed"} {
					ctx, info := keyed(t, key)
					_, err := client.Charge(ctx, order("17", int64(cents)))
					received := new(connect.Error)
					require.ErrorAs(t, err, &received)
					require.Equal(t, connect.CodeFailedPrecondition, received.Code())
					require.Equal(t, "card declined", received.Message())
					require.Equal(t, "DECLINED", detail[*errdetails.ErrorInfo](t, err).GetReason())
					require.Equal(t, []string{"eu"}, info.ResponseHeader().Values("Region"))
					require.Equal(t, want, keyStatus(info))
				}
			}
			require.EqualValues(t, 2, p.runs.Load())
		})
	}
}

// TestPlainHTTP is a client that has no library: a browser or curl.
func TestPlainHTTP(t *testing.T) {
	t.Parallel()
	began, finish := make(chan struct{}), make(chan struct{})
	p := &payments{charge: func(context.Context, *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) {
		close(began)
		<-finish
		return &paymentspb.ChargeReply{Id: "charge-1"}, nil
	}}
	server := serve(t, handlerOf(p, protect(t, idemconnect.Config{})))
	post := func() (*http.Response, string, error) {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, server.URL+paymentspbconnect.PaymentsChargeProcedure, strings.NewReader(`{"order":"17"}`))
		if err != nil {
			return nil, "", err
		}
		r.Header = http.Header{"Content-Type": {"application/json"}, "Idempotency-Key": {`"k"`}}
		answer, err := server.Client().Do(r)
		if err != nil {
			return nil, "", err
		}
		defer answer.Body.Close()
		body, err := io.ReadAll(answer.Body)
		return answer, string(body), err
	}
	first := make(chan string)
	go func() {
		_, body, err := post()
		if err != nil {
			body = err.Error()
		}
		first <- body
	}()
	<-began
	answer, body, err := post()
	require.NoError(t, err)
	require.Equal(t, http.StatusConflict, answer.StatusCode, body)
	require.Equal(t, "1", answer.Header.Get("Retry-After"))
	require.Contains(t, body, "IN_PROGRESS")
	close(finish)
	require.Contains(t, <-first, "charge-1")
	answer, body, err = post()
	require.NoError(t, err)
	require.Equal(t, http.StatusOK, answer.StatusCode)
	require.JSONEq(t, `{"id":"charge-1"}`, body)
	require.EqualValues(t, 1, p.runs.Load())
}

// TestClientThatHangsUp: the handler comes to its end, and the retry gets the reply.
func TestClientThatHangsUp(t *testing.T) {
	t.Parallel()
	began, finish := make(chan context.Context), make(chan struct{})
	p := &payments{charge: func(ctx context.Context, r *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) {
		began <- ctx
		<-finish
		return &paymentspb.ChargeReply{Id: "charge of " + r.GetOrder()}, ctx.Err()
	}}
	client := guarded(t, p, idemconnect.Config{})
	ctx, _ := keyed(t, "k")
	impatient, hangUp := context.WithCancel(ctx)
	gone := make(chan error)
	go func() {
		_, err := client.Charge(impatient, order("17", 1))
		gone <- err
	}()
	handler := <-began
	hangUp()
	require.Equal(t, connect.CodeCanceled, connect.CodeOf(<-gone))
	ctx, _ = keyed(t, "k")
	_, err := client.Charge(ctx, order("17", 1)) // the server has noticed that the first one is gone, or will not care
	requireReason(t, err, connect.CodeAborted, idemrpc.ReasonInProgress)
	require.NoError(t, handler.Err())
	close(finish)
	ctx, _ = keyed(t, "k", "Prefer", "wait=30")
	reply, err := client.Charge(ctx, order("17", 1))
	require.NoError(t, err)
	require.Equal(t, "charge of 17", reply.GetId())
	require.EqualValues(t, 1, p.runs.Load())
}

// TestWhatIsLeftAlone: methods that are declared idempotent, also by GET, and the services of gRPC.
func TestWhatIsLeftAlone(t *testing.T) {
	t.Parallel()
	const health = "/grpc.health.v1.Health/Check"
	p, s := new(payments), protect(t, idemconnect.Config{})
	services, check := serverOf(p, s), connect.Spec{Procedure: health}
	services.Register(connect.Method{Spec: check, Handler: func(_ context.Context, _ connect.Spec, stream connect.ServerStream) error {
		p.runs.Add(1)
		return stream.Send(new(emptypb.Empty))
	}})
	server := serve(t, mount(services))
	conn := connect.NewClient(connecthttp.NewTransport(server.Client(), server.URL, connecthttp.WithHTTPGet()))
	client := paymentspbconnect.NewPaymentsClient(conn)
	for range 2 {
		ctx, _ := keyed(t, "k")
		_, err := client.Find(ctx, new(paymentspb.FindRequest))
		require.NoError(t, err)
		exchange, _ := connecthttp.ClientInfoForContext(ctx)
		require.Equal(t, http.MethodGet, exchange.HTTPMethod())
		require.NoError(t, conn.CallUnary(t.Context(), check, new(emptypb.Empty), new(emptypb.Empty)))
	}
	require.EqualValues(t, 4, p.runs.Load())
}

func TestReplayRevealsNoMoreThanTheFirstAnswer(t *testing.T) {
	t.Parallel()
	for want, failure := range map[string]error{
		"unknown":           errors.New("secret"),
		"internal":          connect.NewError(connect.CodeNotFound, "secret").WithRemote(),
		"not_found: public": connect.NewError(connect.CodeNotFound, "public").WithCause(errors.New("secret")),
		"canceled":          idem.Permanent(fmt.Errorf("secret: %w", context.Canceled)),
		"deadline_exceeded": idem.Permanent(fmt.Errorf("secret: %w", os.ErrDeadlineExceeded)),
	} {
		client := guarded(t, failing(failure), idemconnect.Config{})
		for _, status := range []string{"executed", "replayed"} {
			ctx, info := keyed(t, "k")
			_, err := client.Charge(ctx, order("17", 1))
			require.EqualError(t, err, want)
			require.Equal(t, status, keyStatus(info))
		}
	}
}

func TestReplyThatCannotBeEncodedIsNotRepeated(t *testing.T) {
	t.Parallel()
	client := guarded(t, &payments{charge: func(context.Context, *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) {
		return &paymentspb.ChargeReply{Id: "\xff"}, nil
	}}, idemconnect.Config{})
	ctx, _ := keyed(t, "k")
	_, err := client.Charge(ctx, order("17", 1))
	require.Equal(t, connect.CodeInternal, connect.CodeOf(err))
	_, err = client.Charge(ctx, order("17", 1))
	requireReason(t, err, connect.CodeAlreadyExists, idemrpc.ReasonNotKept)
}
