package sharing_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// heldSharer is a guard with a journal and a long lock timeout, whose file the test can lock.
type heldSharer struct {
	*idem.Guard
	t    *testing.T
	path string
}

const heldSharerKeys = 20

func newHeldSharer(t *testing.T) heldSharer {
	path := filepath.Join(t.TempDir(), "idem.db")
	g, err := idem.OpenShared(path, idem.WithBolt(idem.BoltConfig{LockTimeout: 10 * time.Minute}))
	require.NoError(t, err)
	s := heldSharer{g, t, path}
	for i := range heldSharerKeys {
		require.NoError(t, s.do(strconv.Itoa(i), func() {}))
	}
	require.FileExists(t, path+".journal")
	return s
}

func (s heldSharer) do(id string, work func()) error {
	_, err := idem.Do(s.t.Context(), s.Guard, idem.Key{Scope: "job", ID: id}, nil, func(context.Context, *idem.Attempt) (int, error) {
		work()
		return 0, nil
	})
	return err
}

func (s heldSharer) holdFor(d time.Duration) {
	f, err := os.Open(s.path)
	require.NoError(s.t, err)
	require.NoError(s.t, syscall.Flock(int(f.Fd()), syscall.LOCK_EX))
	time.AfterFunc(d, func() { require.NoError(s.t, errors.Join(syscall.Flock(int(f.Fd()), syscall.LOCK_UN), f.Close())) })
}

func TestShutdownKeepsItsDeadline(t *testing.T) {
	const long, brief = 20 * time.Second, 2500 * time.Millisecond // the deadline is after 2 seconds
	for name, tt := range map[string]struct {
		waiter       func(heldSharer) error
		keys         int
		keepsJournal bool
	}{
		"journal":          {func(s heldSharer) error { s.holdFor(long); return nil }, 0, true},
		"claim":            {func(s heldSharer) error { s.holdFor(long); return s.do("last", func() {}) }, 1, true},
		"outcome":          {func(s heldSharer) error { return s.do("last", func() { s.holdFor(long) }) }, 1, true},
		"outcome, briefly": {func(s heldSharer) error { return s.do("last", func() { s.holdFor(brief) }) }, 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, waited := newHeldSharer(t), make(chan error, 1)
				go func() { waited <- tt.waiter(s) }()
				time.Sleep(time.Second)
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				began := time.Now()
				if err := s.Shutdown(ctx); err != nil {
					require.ErrorIs(t, err, context.DeadlineExceeded)
				}
				require.Less(t, time.Since(began), 2100*time.Millisecond)
				_, err := os.Stat(s.path + ".journal")
				require.Equal(t, tt.keepsJournal, err == nil)

				time.Sleep(long)
				require.NoError(t, <-waited)
				completed := 0
				for rec, err := range s.Store().Scan(t.Context(), idem.Query{}) {
					require.NoError(t, err)
					require.Equal(t, idem.Completed, rec.State)
					completed++
				}
				require.Equal(t, heldSharerKeys+tt.keys, completed)
			})
		})
	}
}

func TestCloseWaitsOnlyWhileThereIsAJournal(t *testing.T) {
	const held = 20 * time.Second
	for _, serviceIsNext := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s, began := newHeldSharer(t), time.Now()
			s.holdFor(held)
			if serviceIsNext {
				go func() {
					service, err := idem.OpenBoltStore(t.Context(), s.path, idem.BoltConfig{LockTimeout: time.Minute})
					if assert.NoError(t, err) {
						t.Cleanup(func() { require.NoError(t, service.Close()) })
					}
				}()
				synctest.Wait()
			}
			require.NoError(t, s.Close())
			require.WithinRange(t, time.Now(), began.Add(held), began.Add(held+2*time.Second))
			require.NoFileExists(t, s.path+".journal")
		})
	}
}
