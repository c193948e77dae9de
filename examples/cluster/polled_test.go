package main

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/internal/testkit/polled"
	"github.com/idembolt/idem/tiered"
)

// TestReplayNeverExtends runs in real time, because records follow the server's clock. The stores have their result caches on.
func TestReplayNeverExtends(t *testing.T) {
	s := startStores(t)
	for name, open := range map[string]func(*testing.T) polled.Call{
		"postgresql": func(t *testing.T) polled.Call { return polled.Do(t, s.postgres(t)) },
		"redis":      func(t *testing.T) polled.Call { return polled.Do(t, s.redis(t)) },
		"tiered": func(t *testing.T) polled.Call {
			store, err := tiered.New(s.redis(t), s.postgres(t), tiered.Config{})
			require.NoError(t, err)
			return polled.Do(t, store)
		},
		"idempg.DoTx": func(t *testing.T) polled.Call {
			g, err := idem.New(s.postgres(t))
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, g.Close()) })
			return func(key idem.Key, retention time.Duration, work func() error) error {
				_, err := idempg.DoTx(t.Context(), g, key, nil, func(context.Context, pgx.Tx) (int, error) { return 0, work() },
					idem.WithRetention(retention))
				return err
			}
		},
		"idempg.Inbox": func(t *testing.T) polled.Call {
			store := s.postgres(t).(*idempg.Store)
			return func(key idem.Key, retention time.Duration, work func() error) error {
				in, err := idempg.NewInbox(store, key.Scope, retention)
				require.NoError(t, err)
				_, err = in.Handle(t.Context(), key.ID, func(context.Context, pgx.Tx) error {
					_ = work() // this inbox stores no failures
					return nil
				})
				return err
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			polled.Check(t, polled.ServerTime, open(t))
		})
	}
}
