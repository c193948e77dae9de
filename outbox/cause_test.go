package outbox_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/core/relaying"
	"github.com/idembolt/idem/outbox"
)

// TestOfflineRelayWritesOncePerCause counts the commits of each hour without a receiver.
func TestOfflineRelayWritesOncePerCause(t *testing.T) {
	t.Parallel()
	letters := func(n int64) string {
		return strings.Map(func(digit rune) rune { return digit - '0' + 'a' }, fmt.Sprint(n))
	}
	causes := []func(try int64) string{
		func(try int64) string {
			return []string{"", relaying.NotSent}[min(try%5, 1)] + "the answer was 401 Unauthorized"
		},
		func(try int64) string {
			return fmt.Sprintf("read tcp 10.0.0.2:%d->10.0.0.%d:443: connection reset by peer", 40000+try, 100+try/3%2)
		},
		func(try int64) string { return fmt.Sprintf(`{"status":503,"request":"req_%s"}`, letters(try)) },
		func(try int64) string { return fmt.Sprintf(`{"status":429,"request":"req_%s"}`, letters(try)) },
	}
	for name, c := range map[string]struct {
		mark       func(error) error
		aggregates int
	}{
		"outage":      {outbox.Unavailable, 50},
		"plain error": {func(err error) error { return err }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, o := newOutbox(t)
				for i := range c.aggregates {
					appendEvents(t, s, o, event(fmt.Sprint("a", i), 1))
				}
				var hour atomic.Int64
				tries := make(map[string]int64) // of the only worker
				publish := func(_ context.Context, e outbox.Event) error {
					time.Sleep(time.Millisecond)
					tries[e.ID]++
					return c.mark(errors.New(causes[hour.Load()](tries[e.ID])))
				}
				commitsInAnHour := func() (commits int) {
					synctest.Wait()
					for end := time.After(time.Hour); ; commits++ {
						changed, unwatch := s.WatchBucket("outbox.relay")
						select {
						case <-changed:
							unwatch()
							synctest.Wait()
						case <-end:
							unwatch()
							return commits
						}
					}
				}
				began := time.Now()
				r := start(t, o, publish, outbox.WithWorkers(1))
				for i, word := range []string{"401", "reset", "503", "429"} {
					hour.Store(int64(i))
					require.Equal(t, 1, commitsInAnHour(), word)
					require.Contains(t, stats(t, o).LastError, word)
					require.WithinDuration(t, began, stats(t, o).FailingSince, time.Second)
				}
				r.stop(t)

				r = start(t, o, publish, outbox.WithWorkers(1))
				require.LessOrEqual(t, commitsInAnHour(), 1, "a restart has no previous failure to compare")
				r.stop(t)
				require.Len(t, leftovers(t, s, "outbox"), c.aggregates+1, "one note")
			})
		})
	}
}
