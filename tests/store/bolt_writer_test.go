package store_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// TestBatch holds the writer in one commit while many callers queue: all of
// them must share the next commit, and a refused one among them must not keep
// the others from being written.
func TestBatch(t *testing.T) {
	t.Parallel()
	path := faultPath(t)
	synctest.Test(t, func(t *testing.T) {
		const callers = 200
		gate, commits := make(chan struct{}), 0
		s, err := idem.OpenBoltStore(t.Context(), path, aroundCommits(func(commit func() error) error {
			commits++
			<-gate
			return commit()
		}))
		require.NoError(t, err)
		errs := make(chan error, callers+1)
		create := func(id string) {
			_, err := s.Create(t.Context(), completed(id, id))
			errs <- err
		}
		go create("first")
		synctest.Wait() // the first commit is held at the gate
		for i := range callers {
			go create(fmt.Sprint(i / 2)) // each id twice: one of the two is refused
		}
		synctest.Wait()
		close(gate)
		synctest.Wait()
		require.Equal(t, 2, commits)
		refused := 0
		for range callers + 1 {
			if err := <-errs; err != nil {
				require.ErrorIs(t, err, idem.ErrConflict)
				refused++
			}
		}
		require.Equal(t, callers/2, refused)
		require.Len(t, contents(t, s), callers/2+1)
		require.NoError(t, s.Close())
	})
	requireSound(t, path)
}

// TestIdleRoundsWriteNothing: an Expire that finds nothing, a janitor with
// nothing to do, reads, replays and refusals must not commit.
func TestIdleRoundsWriteNothing(t *testing.T) {
	t.Parallel()
	path := faultFile(t, 3, 10)
	synctest.Test(t, func(t *testing.T) {
		s := openFault(t, path, idem.BoltConfig{Grace: time.Minute}) // with the default, it would record that it has become a service
		before := txid(t, s)
		rounds := make(chan error, 100)
		j, err := idem.StartJanitor(s, idem.JanitorConfig{OnRound: func(removed int, err error) {
			if removed != 0 {
				err = fmt.Errorf("%d removed", removed)
			}
			rounds <- err
		}})
		require.NoError(t, err)
		for range 10 {
			require.NoError(t, <-rounds)
		}
		require.NoError(t, j.Close())
		rec, err := s.Create(t.Context(), completed("k0", "again"))
		require.ErrorIs(t, err, idem.ErrConflict)
		_, err = s.Swap(t.Context(), rec.Version+1, completed("k0", "again"))
		require.ErrorIs(t, err, idem.ErrConflict)
		require.ErrorIs(t, s.Delete(t.Context(), faultKey("none"), 1), idem.ErrNotFound)
		require.Equal(t, before, txid(t, s))

		require.NoError(t, s.Delete(t.Context(), rec.Key, rec.Version))
		require.Equal(t, before+1, txid(t, s), "a write is seen by this measure")
		require.NoError(t, s.Close())
	})
}
