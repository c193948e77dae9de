package idemgrpc_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemgrpc"
	"github.com/idembolt/idem/idemgrpc/example/paymentspb"
	"github.com/idembolt/idem/idemrpc"
)

// held is a service whose charges begin and then wait for a word.
func held() (p *payments, began chan context.Context, finish chan struct{}) {
	began, finish = make(chan context.Context, 1), make(chan struct{})
	return &payments{charge: func(ctx context.Context, r *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) {
		began <- ctx
		<-finish
		return &paymentspb.ChargeReply{Id: "charge of " + r.GetOrder()}, ctx.Err()
	}}, began, finish
}

// TestClientThatHangsUp: the handler comes to its end, and the retry gets the reply.
func TestClientThatHangsUp(t *testing.T) {
	t.Parallel()
	p, began, finish := held()
	client := guarded(t, p, boltGuard(t), idemgrpc.Config{HandlerTimeout: time.Hour})
	impatient, hangUp := context.WithCancel(keyed(t, "k"))
	gone := make(chan error, 1)
	go func() {
		_, err := client.Charge(impatient, order("17", 1))
		gone <- err
	}()
	handler := <-began
	deadline, ok := handler.Deadline()
	require.True(t, ok)
	require.Greater(t, time.Until(deadline), 50*time.Minute)
	hangUp()
	require.Equal(t, codes.Canceled, status.Code(<-gone))

	_, err := client.Charge(keyed(t, "k"), order("17", 1))
	requireReason(t, err, codes.Aborted, idemrpc.ReasonInProgress)
	require.GreaterOrEqual(t, detail[*errdetails.RetryInfo](err).GetRetryDelay().AsDuration(), time.Second)
	require.NoError(t, handler.Err())

	answer := make(chan string, 1)
	go func() {
		reply, err := client.Charge(keyed(t, "k", "prefer", "wait=30"), order("17", 1))
		answer <- reply.GetId() + status.Convert(err).Message()
	}()
	close(finish)
	require.Equal(t, "charge of 17", <-answer)
	require.EqualValues(t, 1, p.runs.Load())
}

// TestWaitingEndsBeforeTheDeadline, so that the client learns what it waited for.
func TestWaitingEndsBeforeTheDeadline(t *testing.T) {
	t.Parallel()
	p, began, finish := held()
	defer close(finish)
	client := guarded(t, p, boltGuard(t), idemgrpc.Config{})
	ctx := keyed(t, "k", "prefer", "wait=30")
	go func() { _, _ = client.Charge(ctx, order("17", 1)) }()
	<-began
	short, cancel := context.WithTimeout(ctx, 20*time.Second) // the answer is due 2 s before
	defer cancel()
	_, err := client.Charge(short, order("17", 1))
	requireReason(t, err, codes.Aborted, idemrpc.ReasonInProgress)
}

// TestHandlerTimeout: a handler that gives up because of it leaves the outcome open.
func TestHandlerTimeout(t *testing.T) {
	t.Parallel()
	p := &payments{charge: func(ctx context.Context, _ *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	}}
	client := guarded(t, p, boltGuard(t), idemgrpc.Config{HandlerTimeout: time.Millisecond})
	_, err := client.Charge(keyed(t, "k"), order("17", 1))
	require.Equal(t, codes.DeadlineExceeded, status.Code(err))
	_, err = client.Charge(keyed(t, "k"), order("17", 1))
	requireReason(t, err, codes.FailedPrecondition, idemrpc.ReasonInterrupted)
	require.EqualValues(t, 1, p.runs.Load())
}

// TestPanics leave an interrupted attempt and go on to whoever recovers from them.
func TestPanics(t *testing.T) {
	t.Parallel()
	p := &payments{charge: func(context.Context, *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) {
		panic("out of cards")
	}}
	s := protect(t, boltGuard(t), idemgrpc.Config{})
	recoverer := func(ctx context.Context, r any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (reply any, err error) {
		defer func() {
			if was := recover(); was != nil {
				err = status.Errorf(codes.Internal, "recovered from %v", was)
			}
		}()
		return next(ctx, r)
	}
	client := paymentspb.NewPaymentsClient(dial(t, start(t, p, grpc.ChainUnaryInterceptor(recoverer, s.Unary))))
	_, err := client.Charge(keyed(t, "k"), order("17", 1))
	require.Equal(t, "recovered from out of cards", status.Convert(err).Message())
	_, err = client.Charge(keyed(t, "k"), order("17", 1))
	info := requireReason(t, err, codes.FailedPrecondition, idemrpc.ReasonInterrupted)
	require.Equal(t, "false", info.GetMetadata()["retryable"])
}

// TestAtOnce: of many calls with one key one runs, and all that wait get its reply.
func TestAtOnce(t *testing.T) {
	t.Parallel()
	p := new(payments)
	client := guarded(t, p, boltGuard(t), idemgrpc.Config{})
	const callers = 50
	ctx := metadata.AppendToOutgoingContext(t.Context(), "idempotency-key", "k", "prefer", "wait=30")
	answers := make(chan string, callers)
	for range callers {
		go func() {
			reply, err := client.Charge(ctx, order("17", 1))
			answers <- reply.GetId() + status.Convert(err).Message()
		}()
	}
	for range callers {
		require.Equal(t, "charge of 17", <-answers)
	}
	require.EqualValues(t, 1, p.runs.Load())
}

// TestReconcile: what became of an interrupted call is asked for, and is its reply from then on.
func TestReconcile(t *testing.T) {
	t.Parallel()
	declined := status.New(codes.FailedPrecondition, "declined")
	for name, tt := range map[string]struct {
		verdict idem.Verdict
		check   func(*paymentspb.ChargeReply, error)
	}{
		"done": {idemrpc.Done(&paymentspb.ChargeReply{Id: "found"}), func(reply *paymentspb.ChargeReply, err error) {
			require.NoError(t, err)
			require.Equal(t, "found", reply.GetId())
		}},
		"declined": {idemrpc.Failed(declined.Proto()), func(_ *paymentspb.ChargeReply, err error) {
			require.Equal(t, declined.Proto().String(), status.Convert(err).Proto().String())
		}},
		"no reply": {idemrpc.Done(), func(_ *paymentspb.ChargeReply, err error) {
			requireReason(t, err, codes.Internal, idemrpc.ReasonUnreadable)
		}},
		"the reply of another method": {idemrpc.Done(order("17", 1)), func(_ *paymentspb.ChargeReply, err error) {
			requireReason(t, err, codes.Internal, idemrpc.ReasonUnreadable)
		}},
		"a value of something else": {idem.Done("charged"), func(_ *paymentspb.ChargeReply, err error) {
			requireReason(t, err, codes.Aborted, idemrpc.ReasonInterrupted)
		}},
		"not kept": {idem.DoneNotKept(), func(_ *paymentspb.ChargeReply, err error) {
			requireReason(t, err, codes.AlreadyExists, idemrpc.ReasonNotKept)
		}},
		"failed": {idem.FailedWith[[]byte](nil, errors.New("refunded")), func(_ *paymentspb.ChargeReply, err error) {
			requireReason(t, err, codes.FailedPrecondition, idemrpc.ReasonFailed)
		}},
	} {
		policy := idem.Payments
		policy.OnInterrupted = idem.Reconcile(func(context.Context, idem.Record) (idem.Verdict, error) { return tt.verdict, nil })
		p := &payments{charge: func(context.Context, *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) {
			return nil, status.Error(codes.DeadlineExceeded, "no answer of the provider")
		}}
		client := guarded(t, p, boltGuard(t), idemgrpc.Config{Policy: &policy})
		_, err := client.Charge(keyed(t, "k"), order("17", 1))
		require.Equal(t, codes.DeadlineExceeded, status.Code(err), name)
		for range 2 {
			tt.check(client.Charge(keyed(t, "k"), order("17", 1)))
		}
		require.EqualValues(t, 1, p.runs.Load())
	}
}
