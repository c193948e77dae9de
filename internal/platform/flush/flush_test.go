package flush

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// heldVolume ends each flush with the next result that it receives.
type heldVolume chan error

func (v heldVolume) Flush() error { return <-v }
func (heldVolume) Close() error   { return nil }

// behindOneFlush starts a flush, and three more calls while it is in progress.
func behindOneFlush(t *testing.T) (g *Group, v heldVolume, results chan error) {
	v, results = make(heldVolume), make(chan error, 4)
	g = newGroup([]string{"out"}, func(string) (volume, error) { return v, nil })
	require.NoError(t, g.Open())
	for range cap(results) {
		go func() {
			g.Flush(false)
			results <- g.Err()
		}()
		synctest.Wait()
	}
	require.Empty(t, results)
	return g, v, results
}

func TestCallersShareOnlyALaterFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, v, results := behindOneFlush(t)
		v <- nil
		synctest.Wait()
		require.Len(t, results, 1)
		v <- nil
		for range cap(results) {
			require.NoError(t, <-results)
		}
	})
}

func TestFlushAfterASlowOneWaitsForMoreCallers(t *testing.T) {
	for name, release := range map[string]func(*Group){
		"enough callers": func(g *Group) { go g.FlushAmong(3) },
		"pause":          func(*Group) { time.Sleep(pauseFactor * time.Second) },
		"hurry":          (*Group).Hurry,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v := make(heldVolume)
				g := newGroup([]string{"out"}, func(string) (volume, error) { return v, nil })
				require.NoError(t, g.Open())
				go g.FlushAmong(3)
				time.Sleep(time.Second)
				v <- nil
				go g.FlushAmong(3)
				go g.FlushAmong(3)
				synctest.Wait()
				require.EqualValues(t, 1, g.begun.Load())

				release(g)
				synctest.Wait()
				require.EqualValues(t, 2, g.begun.Load())
				v <- nil
				synctest.Wait()
				require.Zero(t, g.waiting.Load(), "one flush serves them all")
			})
		})
	}
}

func TestOneFailureStandsForLaterFlushes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, v, results := behindOneFlush(t)
		lost := errors.New("input/output error")
		v <- lost
		for range cap(results) {
			require.ErrorIs(t, <-results, lost)
		}
		require.ErrorIs(t, g.Open(), lost)
	})
}
