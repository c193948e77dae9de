package idemconnect_test

import (
	"context"
	"testing"

	"connectrpc.com/connect/v2"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemconnect"
	"github.com/idembolt/idem/idemconnect/example/paymentspb"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/testkit/callers"
)

func TestCallers(t *testing.T) {
	t.Parallel()
	callers.Run(t, callers.Adapter{Send: func(t *testing.T, g *idem.Guard, r callers.Request) string {
		t.Helper()
		s, err := idemconnect.NewServer(g, idemconnect.Config{Credentials: r.Credentials})
		require.NoError(t, err)
		work := func(next connect.ServerFunc) connect.ServerFunc {
			return func(ctx context.Context, spec connect.Spec, stream connect.ServerStream) error {
				r.Work()
				return next(ctx, spec, stream)
			}
		}
		client := clientOf(http2(t), serve(t, handlerOf(new(payments), s, work)).URL, nil)
		ctx, info := connect.NewClientContext(t.Context())
		for name, values := range r.Header {
			info.RequestHeader().SetValues(name, values)
		}
		_, err = client.Charge(ctx, &paymentspb.ChargeRequest{Order: "17", Cents: 1})
		if connect.CodeOf(err) == connect.CodeUnauthenticated {
			return callers.Unauthenticated
		}
		return info.ResponseHeader().Get(idemhttp.HeaderStatus)
	}})
}
