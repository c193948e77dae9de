package job

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/private"
)

const usualTimeout = 5 * time.Second

// callBeside makes a call of a job whose command is work.
func callBeside(ctx context.Context, path string, explicit bool, work func(context.Context) error) error {
	a := &app.App{Out: io.Discard, Err: io.Discard, Getenv: os.Getenv}
	defer a.Close()
	a.Flags.DB, a.Flags.LockTimeout = path, usualTimeout
	if !explicit {
		a.WaitAsJob(usualTimeout)
	}
	r := &Call{App: a, Key: idem.Key{Scope: "run", ID: "k"}, Flags: Flags{Retention: time.Hour}}
	g, err := r.Open(ctx)
	if err != nil {
		return err
	}
	_, err = r.Attempt(ctx, g, ArgvInput([]string{"true"}), private.Rules{}, func(ctx context.Context, _ *idem.Attempt) (runner.Result, error) {
		return runner.Result{}, work(ctx)
	})
	return err
}

// holdFor locks the file now, and releases it in the background.
func holdFor(t *testing.T, holders *sync.WaitGroup, path string, service bool, length time.Duration) {
	t.Helper()
	var config idem.BoltConfig
	idem.Internal.Opening(&config).Visitor = !service
	file, err := idem.OpenBoltStore(t.Context(), path, config)
	require.NoError(t, err)
	holders.Go(func() {
		time.Sleep(length)
		assert.NoError(t, file.Close())
	})
}

func workFor(ctx context.Context, length time.Duration) error {
	retry.Sleep(ctx, length)
	return context.Cause(ctx)
}

func TestJobBesideABackup(t *testing.T) {
	t.Parallel()
	const minute = time.Minute
	for name, tt := range map[string]struct {
		before, explicit, service bool
		hold, work, took          time.Duration
		want                      error
	}{
		"start":                   {before: true, hold: 2 * minute, took: 2 * minute},
		"lease":                   {hold: 2 * minute, work: 4 * minute, took: 4 * minute},
		"outcome":                 {hold: 12 * minute, took: 12 * minute},
		"start after an hour":     {before: true, hold: 70 * minute, took: time.Hour, want: idem.ErrLocked},
		"start with a timeout":    {before: true, explicit: true, hold: 2 * minute, took: usualTimeout, want: idem.ErrLocked},
		"start beside a service":  {before: true, service: true, hold: 2 * minute, took: usualTimeout, want: idem.ErrLocked},
		"lease with a timeout":    {explicit: true, hold: minute, work: 4 * minute, took: minute, want: idem.ErrInterrupted},
		"lease beside a service":  {service: true, hold: minute, work: 4 * minute, took: minute, want: idem.ErrInterrupted},
		"outcome with a timeout":  {explicit: true, hold: 2 * minute, took: 30 * time.Second, want: idem.ErrNotRecorded},
		"outcome after a service": {service: true, hold: 2 * minute, took: 30 * time.Second, want: idem.ErrNotRecorded},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var holders sync.WaitGroup
				defer holders.Wait()
				path, began := filepath.Join(t.TempDir(), "idem.db"), time.Now()
				if tt.before {
					holdFor(t, &holders, path, tt.service, tt.hold)
				}
				err := callBeside(t.Context(), path, tt.explicit, func(ctx context.Context) error {
					if !tt.before {
						holdFor(t, &holders, path, tt.service, tt.hold)
					}
					return workFor(ctx, tt.work)
				})
				require.ErrorIs(t, err, tt.want)
				require.InDelta(t, tt.took.Seconds(), time.Since(began).Seconds(), 7)
			})
		})
	}
}

// The duplicate is ahead of the renewal in line, and so reads a lease that has expired.
func TestDuplicateBesideABackup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var others sync.WaitGroup
		defer others.Wait()
		path := filepath.Join(t.TempDir(), "idem.db")
		require.NoError(t, callBeside(t.Context(), path, false, func(ctx context.Context) error {
			holdFor(t, &others, path, false, 2*time.Minute)
			others.Go(func() {
				err := callBeside(t.Context(), path, false, func(context.Context) error { return nil })
				assert.ErrorIs(t, err, idem.ErrInProgress)
			})
			return workFor(ctx, 3*time.Minute)
		}))
	})
}
