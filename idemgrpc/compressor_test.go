package idemgrpc_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding/gzip"

	"github.com/idembolt/idem/idemgrpc"
	"github.com/idembolt/idem/idemgrpc/example/paymentspb"
)

func TestHandlerGetsTheOriginalStreamUnlessHeadersAreStored(t *testing.T) {
	t.Parallel()
	for _, stored := range [][]string{nil, {"region"}} {
		streams := make(chan grpc.ServerTransportStream, 2)
		note := func(ctx context.Context, r any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
			streams <- grpc.ServerTransportStreamFromContext(ctx)
			assert.NoError(t, grpc.SetSendCompressor(ctx, gzip.Name))
			return next(ctx, r)
		}
		s := protect(t, boltGuard(t), idemgrpc.Config{StoreHeaders: stored})
		client := paymentspb.NewPaymentsClient(dial(t, start(t, new(payments), grpc.ChainUnaryInterceptor(note, s.Unary, note))))
		_, err := client.Charge(keyed(t, "k"), order("17", 1))
		require.NoError(t, err)
		before, after := <-streams, <-streams
		require.Equal(t, stored == nil, before == after)
	}
}
