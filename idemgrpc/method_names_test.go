package idemgrpc_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemrpc"
)

func TestMisspelledExceptionIsRejected(t *testing.T) {
	t.Parallel()
	guard := boltGuard(t)
	check := func(name string, others idemrpc.Mode) error {
		_, err := idemrpc.NewServer(guard, idemrpc.Config{Credentials: []string{}, Methods: map[string]idemrpc.Mode{"/": others, name: idemrpc.Require}}, nil)
		return err
	}
	const service = "/idem.example.payments.Payments"
	for _, name := range []string{"/*", service, service + "/*", service + ".Charge", service + "/charge"} {
		require.ErrorContains(t, check(name, idemrpc.Pass), "matches no method", name)
		require.NoError(t, check(name, idemrpc.Require), "%s: its calls are protected anyway", name)
	}
	for _, name := range []string{service + "/", service + "/Charge", "/not.Linked/Charge"} {
		require.NoError(t, check(name, idemrpc.Pass), name)
	}
}
