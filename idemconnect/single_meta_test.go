package idemconnect_test

import (
	"errors"
	"net/http"
	"testing"

	"connectrpc.com/connect"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemconnect"
	"github.com/idembolt/idem/idemconnect/example/paymentspb"
	"github.com/idembolt/idem/idemconnect/example/paymentspb/paymentspbconnect"
)

func statusOfError(t *testing.T, err error) []string {
	t.Helper()
	var received *connect.Error
	require.ErrorAs(t, err, &received)
	return received.Meta().Values("Idempotency-Status")
}

func TestClientSeesMetadataOfHeaderAndTrailerOnce(t *testing.T) {
	t.Parallel()
	server := serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { // a final error of idemgrpc
		w.Header().Set("Content-Type", "application/grpc")
		w.Header().Set("Idempotency-Status", "replayed")
		w.WriteHeader(http.StatusOK)
		w.Header().Set(http.TrailerPrefix+"Grpc-Status", "9")
		w.Header().Set(http.TrailerPrefix+"Idempotency-Status", "replayed")
		_ = http.NewResponseController(w).Flush()
	}))
	client := paymentspbconnect.NewPaymentsClient(http2(t), server.URL, connect.WithGRPC(),
		connect.WithInterceptors(idemconnect.NewClient(idemconnect.ClientConfig{})))
	_, err := client.Charge(t.Context(), order("17", 1))
	require.Equal(t, []string{"replayed"}, statusOfError(t, err))

	stream, err := client.ChargeAll(t.Context(), new(paymentspb.ChargeAllRequest))
	require.NoError(t, err)
	require.False(t, stream.Receive())
	require.Equal(t, []string{"replayed"}, statusOfError(t, stream.Err()))
	require.NoError(t, stream.Close())
}

func TestFinalErrorHasItsMetadataOnce(t *testing.T) {
	t.Parallel()
	for protocol, opts := range protocols {
		t.Run(protocol, func(t *testing.T) {
			declined := failing(connect.NewError(connect.CodeFailedPrecondition, errors.New("declined")))
			client := paymentspbconnect.NewPaymentsClient(http2(t), serve(t, handlerOf(declined, protect(t, idemconnect.Config{}))).URL, opts...)
			for _, want := range []string{"executed", "replayed"} {
				ctx, info := keyed(t, "k")
				_, err := client.Charge(ctx, order("17", 1))
				require.Equal(t, []string{want}, statusOfError(t, err))
				require.Equal(t, []string{want}, info.ResponseHeader().Values("Idempotency-Status"))
			}
		})
	}
}
