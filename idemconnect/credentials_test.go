package idemconnect_test

import (
	"context"
	"maps"
	"testing"

	"connectrpc.com/connect"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemconnect"
	"github.com/idembolt/idem/idemconnect/example/paymentspb"
	"github.com/idembolt/idem/idemconnect/example/paymentspb/paymentspbconnect"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/testkit/callers"
)

func TestCallers(t *testing.T) {
	t.Parallel()
	callers.Run(t, callers.Adapter{Send: func(t *testing.T, g *idem.Guard, r callers.Request) string {
		t.Helper()
		s, err := idemconnect.NewServer(g, idemconnect.Config{Credentials: r.Credentials})
		require.NoError(t, err)
		work := connect.UnaryInterceptorFunc(func(next connect.UnaryFunc) connect.UnaryFunc {
			return func(ctx context.Context, request connect.AnyRequest) (connect.AnyResponse, error) {
				r.Work()
				return next(ctx, request)
			}
		})
		client := paymentspbconnect.NewPaymentsClient(http2(t), serve(t, handlerOf(new(payments), s, work)).URL)
		ctx, info := connect.NewClientContext(t.Context())
		maps.Copy(info.RequestHeader(), r.Header)
		_, err = client.Charge(ctx, &paymentspb.ChargeRequest{Order: "17", Cents: 1})
		if connect.CodeOf(err) == connect.CodeUnauthenticated {
			return callers.Unauthenticated
		}
		return info.ResponseHeader().Get(idemhttp.HeaderStatus)
	}})
}
