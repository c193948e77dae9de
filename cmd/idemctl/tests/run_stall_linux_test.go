package tests

import (
	"context"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// serveWrapped starts a service on the shop's file.
func (s *shop) serveWrapped(t *testing.T, wrap func(*idem.BoltStore) idem.Store) *idem.Guard {
	t.Helper()
	file, err := idem.OpenBoltStore(t.Context(), filepath.Join(s.dir, "idem.db"), idem.BoltConfig{})
	require.NoError(t, err)
	service, err := idem.Start(wrap(file), admin.Socket(admin.Config{}))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, service.Close()) })
	return service
}

// lateClaim acknowledges a claim after its lease has ended, and can neither renew nor withdraw it.
type lateClaim struct {
	*idem.BoltStore
	delay time.Duration
}

func (s lateClaim) Unwrap() []idem.Store { return []idem.Store{s.BoltStore} }

func (s lateClaim) Create(ctx context.Context, rec idem.Record) (idem.Record, error) {
	defer time.Sleep(s.delay) // the caller is another process, so synctest cannot advance its clock
	return s.BoltStore.Create(ctx, rec)
}

func (s lateClaim) Swap(ctx context.Context, version uint64, rec idem.Record) (idem.Record, error) {
	current, err := s.Get(ctx, rec.Key)
	if err == nil && current.State == idem.Processing {
		return idem.Record{}, idem.ErrFull
	}
	defer time.Sleep(s.delay)
	return s.BoltStore.Swap(ctx, version, rec)
}

func (lateClaim) Delete(context.Context, idem.Key, uint64) error { return idem.ErrFull }

func TestRunNamesAStrandedClaim(t *testing.T) {
	t.Parallel()
	const lease = time.Second
	job := []string{"run", "--key", "k", "--", "sh", "-c", "echo ran >>log"}
	for name, earlier := range map[string]int{"new key": 0, "finished key": 1} {
		t.Run(name, func(t *testing.T) {
			s := newShop(t)
			for range earlier {
				code, _, said := s.run(job...)
				require.Zero(t, code, said)
			}
			service := s.serveWrapped(t, func(file *idem.BoltStore) idem.Store { return lateClaim{file, lease} })
			code, _, said := s.run(append([]string{"run", "--force", "--lease", lease.String()}, job[1:]...)...)
			require.NotZero(t, code, said)
			require.Contains(t, said, "nothing ran for run/k")
			require.Contains(t, said, "idemctl resolve run/k --retry --reason 'never started'")
			require.NoError(t, service.Close())

			code, _, said = s.run(job...)
			require.NotZero(t, code, said)
			require.Contains(t, said, "interrupted")
			require.Len(t, s.lines("log"), earlier)

			code, _, said = s.run("resolve", "run/k", "--retry", "--reason", "never started")
			require.Zero(t, code, said)
			code, _, said = s.run(job...)
			require.Zero(t, code, said)
			require.Len(t, s.lines("log"), earlier+1)
		})
	}
}

// silentOutcome does not answer the write of a result until resume is closed, like a suspended service.
type silentOutcome struct {
	*idem.BoltStore
	arrived func()
	resume  <-chan struct{}
}

func (s silentOutcome) Unwrap() []idem.Store { return []idem.Store{s.BoltStore} }

func (s silentOutcome) Swap(ctx context.Context, version uint64, rec idem.Record) (idem.Record, error) {
	if rec.State == idem.Completed {
		s.arrived()
		<-s.resume
	}
	return s.BoltStore.Swap(ctx, version, rec)
}

func TestSignalEndsTheWaitForASilentService(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	s := newShop(t)
	silence, cancel := context.WithTimeout(t.Context(), 4*retry.Limit)
	defer cancel()
	arrived := make(chan struct{})
	s.serveWrapped(t, func(file *idem.BoltStore) idem.Store {
		return silentOutcome{file, sync.OnceFunc(func() { close(arrived) }), silence.Done()}
	})
	c := s.start("run", "--key", "k", "--", "sh", "-c", "echo ran >>log")
	<-arrived
	require.NoError(t, c.Process.Signal(syscall.SIGTERM))
	code, _ := c.end(t)
	require.NoError(t, silence.Err(), "run waited until the service answered")
	require.Equal(t, app.ExitRunFailure, code, c.err)
	require.Contains(t, c.err.String(), "not recorded")
	require.Equal(t, []string{"ran"}, s.lines("log"))
}
