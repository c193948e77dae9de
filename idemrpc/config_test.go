package idemrpc_test

import (
	"context"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
	statuspb "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/idemrpc"
)

// These are the changes that the documentation of Config warns about.
func TestRetryAfterConfigChanges(t *testing.T) {
	t.Parallel()
	const method, notFound = "/payments.v1.Payments/Charge", 5
	tenant := func(context.Context, *idemrpc.Call) (string, error) { return "acme", nil }
	credentials := func(names ...string) idemrpc.Config { return idemrpc.Config{Credentials: names} }
	plain := credentials("Authorization")
	uuids := plain
	uuids.RequireUUID = true
	for name, tt := range map[string]struct {
		before, after idemrpc.Config
		want          idemhttp.Status
	}{
		"none":            {plain, plain, idemhttp.StatusReplayed},
		"Scope set":       {plain, idemrpc.Config{Scope: tenant}, idemhttp.StatusExecuted},
		"RequireUUID on":  {plain, uuids, idemhttp.StatusExecuted},
		"RequireUUID off": {uuids, plain, idemhttp.StatusExecuted},
		"Credentials":     {plain, credentials("Authorization", "Cookie:sid"), idemhttp.StatusMismatch},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, guard.Close()) })
			call := func(c idemrpc.Config) (status idemhttp.Status, ran bool) {
				c.Methods = map[string]idemrpc.Mode{method: idemrpc.Require}
				c.OnAnswer = func(_ context.Context, _ *idemrpc.Call, s idemhttp.Status) { status = s }
				server, err := idemrpc.NewServer(guard, c, func(error) *statuspb.Status { return nil })
				require.NoError(t, err)
				header := http.Header{
					idemhttp.HeaderKey: {"8E03978E-40D5-43DD-BC93-6894A57F9324"},
					"Authorization":    {"Bearer a"},
				}
				server.Unary(t.Context(), &idemrpc.Call{Method: method, Header: header}, wrapperspb.Int64(5),
					func(context.Context) (*idemrpc.Reply, error) {
						ran = true
						return &idemrpc.Reply{Status: &statuspb.Status{Code: notFound}}, nil
					})
				return status, ran
			}
			_, ran := call(tt.before)
			require.True(t, ran)
			status, ran := call(tt.after)
			require.Equal(t, tt.want, status)
			require.Equal(t, tt.want == idemhttp.StatusExecuted, ran)
		})
	}
}
