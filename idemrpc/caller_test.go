package idemrpc_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemrpc"
)

func TestConfigMustIdentifyCallers(t *testing.T) {
	t.Parallel()
	guard, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, guard.Close()) })
	_, err = idemrpc.NewServer(guard, idemrpc.Config{}, nil)
	require.ErrorContains(t, err, "no caller identity specified")
	for _, c := range []idemrpc.Config{
		{Scope: func(context.Context, *idemrpc.Call) (string, error) { return "acme", nil }},
		{Credentials: []string{"X-User-Token"}},
		{Credentials: []string{}},
	} {
		_, err = idemrpc.NewServer(guard, c, nil)
		require.NoError(t, err)
	}
}
