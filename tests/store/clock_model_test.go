package store_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/tests/internal/hook"
)

const (
	oneDay   = 24 * time.Hour
	tenYears = 3650 * oneDay
)

// box simulates a machine with a store file, inside a synctest bubble.
type box struct {
	t    *testing.T
	path string

	mu     sync.Mutex
	boots  int
	booted time.Time
	slept  time.Duration // since boot
	absent time.Duration // suspended or off, in total
	wrong  time.Duration // wall clock minus true time
	ntp    bool          // the kernel reports the clock as synchronized
}

func onBox(t *testing.T, test func(*testing.T, *box)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		test(t, &box{t: t, path: filepath.Join(hook.MemoryDir(t), "idem.db"), booted: time.Now()})
	})
}

func (b *box) trueTime() time.Time { return time.Now().Add(b.absent).UTC() }

func (b *box) config() idem.BoltConfig {
	c := idem.BoltConfig{Grace: 15 * time.Minute} // a service, however briefly it runs
	hook.Of(&c).Machine = func() clock.Reading {
		b.mu.Lock()
		defer b.mu.Unlock()
		return clock.Reading{
			Wall: b.trueTime().Add(b.wrong), Boot: fmt.Sprint(b.boots), Uptime: time.Since(b.booted), Slept: b.slept, Synchronized: b.synchronized,
		}
	}
	return c
}

func (b *box) synchronized() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.ntp
}

func (b *box) setSynchronized(is bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.ntp = is
}

func (b *box) setWrong(by time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.wrong = by
}

func (b *box) suspend(d time.Duration) {
	b.mu.Lock()
	b.slept, b.absent = b.slept+d, b.absent+d
	b.mu.Unlock()
	time.Sleep(time.Second)
}

func (b *box) reboot(off, wrong time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.boots, b.booted, b.slept, b.absent, b.wrong = b.boots+1, time.Now(), 0, b.absent+off, wrong
}

func (b *box) service() *idem.BoltStore {
	s, err := idem.OpenBoltStore(b.t.Context(), b.path, hook.WithJournal(b.config()))
	require.NoError(b.t, err)
	b.t.Cleanup(func() { require.NoError(b.t, s.Close()) })
	return s
}

func (b *box) shared() *idem.TransientStore {
	s, err := idem.OpenTransient(b.t.Context(), b.path, b.config())
	require.NoError(b.t, err)
	return s
}

// crash leaves the files as they are before the service, which has written, closes them.
func (b *box) crash(s *idem.BoltStore) {
	synctest.Wait()
	next := filepath.Join(hook.MemoryDir(b.t), "idem.db")
	for _, suffix := range []string{"", ".journal"} {
		data, err := os.ReadFile(b.path + suffix)
		require.NoError(b.t, err)
		require.NoError(b.t, os.WriteFile(next+suffix, data, 0o600))
	}
	b.path = next
	require.NoError(b.t, s.Close())
}

// Store time never exceeds true elapsed time, and equals it within a boot unless the clock is set back. The sequences exclude only what
// no store can distinguish from downtime: a clock that moves forward by a plausible amount while the machine is off.
func TestStoreTimeAgainstTrueClock(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	seeds := uint64(30)
	if testing.Short() {
		seeds = 8
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			onBox(t, func(t *testing.T, b *box) { followTrueClock(t, b, seed) })
		})
	}
}

func followTrueClock(t *testing.T, b *box, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	pick := func(from ...time.Duration) time.Duration { return from[random.IntN(len(from))] }
	span := func() time.Duration { return pick(5*time.Minute, 3*time.Hour, 2*oneDay, 30*oneDay) }
	reliable := seed%4 == 0 // the wall clock is always right
	var s idem.Store = b.shared()
	restart := func(between func()) {
		if held, ok := s.(*idem.BoltStore); ok && random.IntN(2) == 0 {
			b.crash(held)
		} else if ok {
			require.NoError(t, held.Close())
		}
		between()
		if s = b.shared(); random.IntN(2) == 0 {
			s = b.service()
		}
	}
	deadlines := make(map[idem.Key]time.Time)
	for i := range 50 {
		retention := span()
		deadlines[keep(t, s, fmt.Sprint(i), retention)] = b.trueTime().Add(retention)
		storeBefore, trueBefore, exact := idem.StoreNow(s), b.trueTime(), true
		switch action := random.IntN(6); {
		case action == 0:
			time.Sleep(span())
		case action == 1:
			b.suspend(span())
		case action == 2:
			restart(func() { time.Sleep(span()); b.suspend(pick(0, span())) })
		case reliable:
			restart(func() { b.reboot(span(), 0) })
		case action == 3:
			off, wrong := span(), b.wrong
			if wrong == 0 {
				wrong = pick(0, -off, -4*oneDay, -3*tenYears, tenYears)
			}
			restart(func() { b.reboot(off, wrong) })
			exact = false
		default:
			b.setWrong(pick(0, 0, 0, span(), -span(), tenYears, -tenYears))
		}
		_, err := s.Expire(t.Context(), 100)
		require.NoError(t, err)
		counted, elapsed := idem.StoreNow(s).Sub(storeBefore), b.trueTime().Sub(trueBefore)
		t.Logf("step %d: %T in boot %d, clock wrong by %s, counted %s of %s", i, s, b.boots, b.wrong, counted, elapsed)
		if exact {
			require.Equal(t, elapsed, counted, "step %d", i)
		}
		require.True(t, counted >= 0 && counted <= elapsed+clock.Tolerance, "step %d: counted %s of %s", i, counted, elapsed)
		for key, deadline := range deadlines {
			if deadline.Sub(b.trueTime()) > clock.Tolerance {
				require.True(t, isThere(t, s, key), "step %d: %s expired early", i, key)
			}
		}
	}
	keep(t, s, "last", time.Hour) // after a boot with a wrong clock, time counts from the first write
	time.Sleep(30 * oneDay)
	for key := range deadlines {
		require.False(t, isThere(t, s, key), "%s never expires", key)
	}
}
