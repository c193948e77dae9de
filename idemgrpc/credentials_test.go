package idemgrpc_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemgrpc"
	"github.com/idembolt/idem/idemgrpc/example/paymentspb"
	"github.com/idembolt/idem/idemrpc"
	"github.com/idembolt/idem/internal/testkit/callers"
)

func TestCallers(t *testing.T) {
	t.Parallel()
	callers.Run(t, callers.Adapter{Certificates: true, Send: func(t *testing.T, g *idem.Guard, r callers.Request) string {
		t.Helper()
		scope := func(context.Context, *idemrpc.Call) (string, error) { return "shop", nil }
		s := protect(t, g, idemgrpc.Config{Scope: scope, Credentials: r.Credentials})
		address := start(t, new(payments), grpc.UnaryInterceptor(func(ctx context.Context, request any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
			if r.TLS != nil {
				ctx = peer.NewContext(ctx, &peer.Peer{AuthInfo: credentials.TLSInfo{State: *r.TLS}})
			}
			return s.Unary(ctx, request, info, func(ctx context.Context, request any) (any, error) {
				r.Work()
				return next(ctx, request)
			})
		}))
		sent := metadata.MD{}
		for name, values := range r.Header {
			sent.Set(name, values...)
		}
		var header metadata.MD
		_, err := paymentspb.NewPaymentsClient(dial(t, address)).Charge(metadata.NewOutgoingContext(t.Context(), sent), order("17", 1), grpc.Header(&header))
		if status.Code(err) == codes.Unauthenticated {
			requireReason(t, err, codes.Unauthenticated, idemrpc.ReasonAnonymous)
			return callers.Unauthenticated
		}
		require.Len(t, header["idempotency-status"], 1)
		return header["idempotency-status"][0]
	}})
}
