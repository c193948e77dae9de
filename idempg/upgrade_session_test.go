package idempg_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/internal/testkit/stored"
)

// tests/upgrade/record compiles this file against each release that has Config.SessionTimeout.

func init() {
	upgradeConnect = func(address string) stored.Connect {
		return func(t *testing.T, sessionTimeout time.Duration) stored.Server {
			pool, err := pgxpool.New(context.Background(), address)
			require.NoError(t, err)
			store, err := idempg.Open(t.Context(), pool, idempg.Config{Timeout: time.Minute, SessionTimeout: sessionTimeout})
			require.NoError(t, err)
			return store
		}
	}
}
