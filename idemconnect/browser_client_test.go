//go:build unix

package idemconnect_test

import (
	"context"
	"testing"

	"connectrpc.com/connect/v2"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemconnect"
	"github.com/idembolt/idem/idemconnect/example/paymentspb"
	"github.com/idembolt/idem/idemconnect/example/paymentspb/paymentspbconnect"
	"github.com/idembolt/idem/idemrpc"
	"github.com/idembolt/idem/internal/testkit/jsclient"
)

func TestBrowserClient(t *testing.T) {
	t.Parallel()
	g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	s, err := idemconnect.NewServer(g, idemconnect.Config{
		Scope: func(context.Context, *idemrpc.Call) (string, error) { return jsclient.Scope, nil },
	})
	require.NoError(t, err)
	p := &payments{charge: func(ctx context.Context, _ *paymentspb.ChargeRequest) (*paymentspb.ChargeReply, error) {
		if err := jsclient.Work(ctx); err != nil {
			return nil, connect.NewError(connect.CodeFailedPrecondition, err.Error()).WithCause(err)
		}
		return new(paymentspb.ChargeReply), nil
	}}
	jsclient.Check(t, g, serve(t, handlerOf(p, s)).URL+paymentspbconnect.PaymentsChargeProcedure)
}
