package sharing_test

import (
	"context"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/platform/waitline"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// busySharers add keys to one file without a pause. Locks belong to an opening, so these guards
// compete as processes do.
type busySharers struct {
	path           string
	calls, effects atomic.Int64
	progress       [sharers]chan struct{}
}

func (b *busySharers) add(ctx context.Context, g *idem.Guard) error {
	_, err := idem.Do(ctx, g, key(int(b.calls.Add(1))), nil, func(context.Context, *idem.Attempt) (int64, error) {
		return b.effects.Add(1), nil
	})
	return err
}

func (b *busySharers) start(t *testing.T) (stop func()) {
	var stopped atomic.Bool
	var running sync.WaitGroup
	for i := range b.progress {
		b.progress[i] = make(chan struct{})
		g := must(idem.OpenShared(b.path, options...))
		running.Go(func() {
			defer close(b.progress[i])
			for !stopped.Load() && assert.NoError(t, b.add(t.Context(), g)) {
				select {
				case b.progress[i] <- struct{}{}:
				default:
				}
			}
			assert.NoError(t, g.Close())
		})
	}
	return func() {
		stopped.Store(true)
		running.Wait()
	}
}

// awaitEach returns when every sharer has added another key.
func (b *busySharers) awaitEach(ctx context.Context, t *testing.T) {
	for _, added := range b.progress {
		select {
		case <-added:
		case <-ctx.Done():
			t.Fatal("a sharer starves")
		}
	}
}

func TestNobodyStarvesAmongBusySharers(t *testing.T) {
	needs.Time(t)
	for _, waiter := range []string{"killed", "stopped"} {
		t.Run("behind a "+waiter+" waiter", func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
			defer cancel()
			b := &busySharers{path: filepath.Join(t.TempDir(), "idem.db")}
			stop := b.start(t)
			defer stop()
			place := must(waitline.Join(b.path, false))
			defer place.Leave()
			b.awaitEach(ctx, t)
			if waiter == "killed" {
				place.Leave()
			}

			for _, role := range []string{"service", "compact", "ls", "sharer"} {
				cmd := task{Role: role, Path: b.path, Seed: 1, First: 1 << 30}.command(ctx)
				require.NoError(t, cmd.Run(), "%s: %s", role, cmd.Stderr)
				b.awaitEach(ctx, t)
			}

			stop()
			place.Leave()
			g := must(idem.Open(b.path, options...))
			defer func() { assert.NoError(t, g.Close()) }()
			keys := b.calls.Swap(0)
			for range keys {
				require.NoError(t, b.add(ctx, g))
			}
			require.Equal(t, keys, b.effects.Load())
		})
	}
}
