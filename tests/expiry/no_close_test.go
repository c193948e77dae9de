package expiry_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/tests/internal/hook"
)

// daily runs a job with a grace period once a day. It exits without Close.
func daily(t *testing.T, days int, c idem.BoltConfig, job func(t *testing.T, g *idem.Guard, day int)) (records int) {
	synctest.Test(t, func(t *testing.T) {
		path := newPath(t)
		c.Grace = 15 * time.Minute
		var exited atomic.Bool
		hook.Of(&c).Commit = func(next func() error) error {
			if exited.Load() {
				return errors.New("exited")
			}
			return next()
		}
		for d := range days {
			exited.Store(false)
			g, err := idem.Open(path, idem.WithBolt(c))
			require.NoError(t, err)
			job(t, g, d)
			exited.Store(true)
			_ = g.Close() // only releases the file
			time.Sleep(day + time.Hour)
		}
		records, _ = held(t, path)
	})
	return records
}

func TestWithoutCloseTheFileLevelsOff(t *testing.T) {
	require.Equal(t, 4*5, daily(t, 10, idem.BoltConfig{}, func(t *testing.T, g *idem.Guard, d int) { put(t, g.Store(), 5*d, 5, time.Hour) }))
}

func TestWithoutCloseReplaysEnd(t *testing.T) {
	for _, inTx := range []bool{false, true} {
		var ran []int
		daily(t, 9, idem.BoltConfig{}, func(t *testing.T, g *idem.Guard, d int) {
			var err error
			if inTx {
				_, err = idem.DoTx(t.Context(), g, key(1), 1, func(context.Context, *idem.Tx) (int, error) { ran = append(ran, d); return d, nil })
			} else {
				_, err = idem.Do(t.Context(), g, key(1), 1, func(context.Context, *idem.Attempt) (int, error) { ran = append(ran, d); return d, nil })
			}
			require.NoError(t, err)
		})
		require.Equal(t, []int{0, 4, 8}, ran)
	}
}

func TestWithoutCloseAFullStoreResumes(t *testing.T) {
	daily(t, 3, idem.BoltConfig{MaxRecords: 1}, func(t *testing.T, g *idem.Guard, d int) {
		if err := pay(g, d); d == 1 {
			require.ErrorIs(t, err, idem.ErrFull)
		} else {
			require.NoError(t, err)
		}
	})
}
