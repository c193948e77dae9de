package idemgrpc_test

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemgrpc"
	"github.com/idembolt/idem/idemgrpc/example/paymentspb"
)

func TestOnlyALostAnswerInterruptsTheCallersKey(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		down, crashes bool
		interrupted   bool
	}{
		"the server is down":                   {down: true},
		"the server answers UNAVAILABLE":       {},
		"the server charges, then is not back": {crashes: true, interrupted: true},
	} {
		t.Run(name, func(t *testing.T) {
			var down atomic.Bool
			down.Store(c.down)
			conns := make(chan net.Conn, 1)
			p := &payments{charge: func(context.Context, *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) {
				if c.crashes {
					down.Store(true)
					_ = (<-conns).Close()
				}
				return nil, status.Error(codes.Unavailable, "busy")
			}}
			client := paymentspb.NewPaymentsClient(dial(t, start(t, p),
				grpc.WithUnaryInterceptor(idemgrpc.NewClient(idemgrpc.ClientConfig{Tries: 2}).Unary),
				grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
					if down.Load() {
						return nil, errors.New("refused")
					}
					conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
					conns <- conn
					return conn, err
				})))
			guard := boltGuard(t)
			for range 2 {
				_, err := idem.Do(t.Context(), guard, idem.Key{Scope: "charge", ID: "17"}, nil, func(ctx context.Context, _ *idem.Attempt) (int, error) {
					_, err := client.Charge(ctx, order("17", 1))
					require.Equal(t, codes.Unavailable, status.Code(err))
					return 0, err
				})
				require.Equal(t, c.interrupted, errors.Is(err, idem.ErrInterrupted), "%v", err)
			}
			if c.crashes {
				require.EqualValues(t, 1, p.runs.Load())
			}
		})
	}
}
