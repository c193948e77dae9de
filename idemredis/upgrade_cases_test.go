package idemredis_test

import (
	"testing"
	"time"

	"github.com/redis/rueidis"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/internal/testkit/stored"
)

// tests/upgrade/record compiles this file against each release, without the other tests.

func upgradeGuard(t *testing.T, socket string) *idem.Guard {
	client, err := rueidis.NewClient(rueidis.MustParseURL("unix://" + socket))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	store, err := idemredis.Open(t.Context(), client, idemredis.Config{Timeout: time.Minute, SessionTimeout: time.Minute})
	require.NoError(t, err)
	g, err := idem.Start(store, stored.Options()...)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	return g
}

func upgradeConnect(socket string) stored.Connect {
	return func(t *testing.T, sessionTimeout time.Duration) stored.Server {
		client, err := rueidis.NewClient(rueidis.MustParseURL("unix://" + socket))
		require.NoError(t, err)
		store, err := idemredis.Open(t.Context(), client, idemredis.Config{Timeout: time.Minute, SessionTimeout: sessionTimeout})
		require.NoError(t, err)
		return store
	}
}

func upgradeCases(socket string) stored.Cases {
	return stored.Join(stored.Records(), stored.Sessions(upgradeConnect(socket)))
}
