package tests

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemsql"
	"github.com/idembolt/idem/internal/testkit/polled"
)

// TestReplayNeverExtends runs in real time, because markers follow the database's clock.
func TestReplayNeverExtends(t *testing.T) {
	timing := polled.Timing{Retention: time.Second, Late: 2 * time.Second}
	through := func(d *database, g *idem.Guard) polled.Call {
		return func(key idem.Key, retention time.Duration, work func() error) error {
			_, err := idemsql.DoTx(d.t.Context(), g, d.DB, key, nil, func(context.Context, *sql.Tx) (int, error) { return 0, work() },
				idem.WithRetention(retention))
			return err
		}
	}
	t.Parallel()
	t.Run("one host", func(t *testing.T) {
		onEach(t, func(t *testing.T, d *database) { polled.Check(t, timing, through(d, host(t))) })
	})
	t.Run("two hosts", func(t *testing.T) {
		onEach(t, func(t *testing.T, d *database) { polled.Check(t, timing, through(d, host(t)), through(d, host(t))) })
	})
}
