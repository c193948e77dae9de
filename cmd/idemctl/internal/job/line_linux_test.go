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
	"github.com/idembolt/idem/internal/private"
)

func TestOutcomeInALongLine(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name                string
		holders             int
		timeout, hold, took time.Duration
		signal              time.Duration
		want                error
	}{
		{name: "run", timeout: 5 * time.Second, holders: 12, hold: 4 * time.Second, took: 48 * time.Second},
		{name: "each", timeout: HeldTime, holders: 3, hold: 20 * time.Second, took: time.Minute},
		{name: "run with a stuck holder", timeout: 5 * time.Second, holders: 1, hold: 50 * time.Second, took: 30 * time.Second, want: idem.ErrLocked},
		{name: "each with a stuck holder", timeout: HeldTime, holders: 1, hold: 50 * time.Second, took: 30 * time.Second, want: idem.ErrLocked},
		{name: "early signal", timeout: HeldTime, holders: 3, hold: 20 * time.Second, signal: time.Second, took: 30 * time.Second, want: idem.ErrNotRecorded},
		{name: "late signal", timeout: HeldTime, holders: 3, hold: 20 * time.Second, signal: 45 * time.Second, took: 45 * time.Second, want: idem.ErrNotRecorded},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := &app.App{Out: io.Discard, Err: io.Discard, Getenv: os.Getenv}
				a.Flags.DB, a.Flags.LockTimeout = filepath.Join(t.TempDir(), "idem.db"), tt.timeout
				defer a.Close()
				hurry := make(chan struct{})
				if tt.signal > 0 {
					time.AfterFunc(tt.signal, func() { close(hurry) })
				}
				r := &Call{App: a, Key: idem.Key{Scope: "run", ID: "k"}, Flags: Flags{Retention: time.Hour, Lease: time.Minute}, Hurry: hurry}
				g, err := r.Open(t.Context())
				require.NoError(t, err)
				var line sync.WaitGroup
				defer line.Wait()
				began := time.Now()
				_, err = r.Attempt(t.Context(), g, ArgvInput([]string{"true"}), private.Rules{}, func(context.Context, *idem.Attempt) (runner.Result, error) {
					for range tt.holders {
						line.Go(func() { assert.NoError(t, hold(t.Context(), a.Flags.DB, tt.hold)) })
						synctest.Wait()
					}
					return runner.Result{}, nil
				})
				require.ErrorIs(t, err, tt.want)
				require.InDelta(t, tt.took.Seconds(), time.Since(began).Seconds(), 2)
			})
		})
	}
}

func hold(ctx context.Context, path string, length time.Duration) error {
	file, err := idem.OpenBoltStore(ctx, path, idem.Internal.Visitor(idem.BoltConfig{LockTimeout: time.Minute}))
	if err != nil {
		return err
	}
	time.Sleep(length)
	return file.Close()
}
