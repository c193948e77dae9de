package store_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

const halfYear = 182 * oneDay

// job runs a job whose record is kept for 30 days, as a new process, and reports whether it ran.
func (b *box) job(held bool) (ran bool) {
	var s idem.Store
	if held {
		c := b.config()
		c.Grace = -1
		file, err := idem.OpenBoltStore(b.t.Context(), b.path, c)
		require.NoError(b.t, err)
		defer func() { require.NoError(b.t, file.Close()) }()
		s = file
	} else {
		file := b.shared()
		defer func() { require.NoError(b.t, file.Flush(b.t.Context())) }()
		s = file
	}
	g, err := idem.New(s, idem.WithPolicy(idem.Policy{Retention: 30 * oneDay, Lease: time.Minute}))
	require.NoError(b.t, err)
	res, err := idem.Do(b.t.Context(), g, faultKey("job"), nil, func(context.Context, *idem.Attempt) (int, error) { return 1, nil })
	require.NoError(b.t, err)
	return !res.Replayed
}

// clone replaces the machine by one with the same boot ID, which has been awake and suspended for the given times.
func (b *box) clone(uptime, slept time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.booted, b.slept = time.Now().Add(-uptime), slept
}

func (b *box) bootInto(off, wrong time.Duration, synchronized bool) {
	b.reboot(off, wrong)
	b.setSynchronized(synchronized)
}

func forEachOpening(t *testing.T, name string, test func(t *testing.T, b *box, held bool)) {
	t.Helper()
	t.Run(name+"/shared", func(t *testing.T) { onBox(t, func(t *testing.T, b *box) { test(t, b, false) }) })
	t.Run(name+"/held", func(t *testing.T) { onBox(t, func(t *testing.T, b *box) { test(t, b, true) }) })
}

func TestRepeatedBootID(t *testing.T) {
	t.Parallel()
	for name, other := range map[string]struct{ uptime, slept time.Duration }{
		"seconds more uptime": {uptime: time.Hour + 30*time.Second},
		"months more uptime":  {uptime: 60 * oneDay},
		"years more uptime":   {uptime: tenYears},
		"longer suspended":    {uptime: time.Hour, slept: 60 * oneDay},
		"less uptime":         {uptime: time.Second},
	} {
		forEachOpening(t, name, func(t *testing.T, b *box, held bool) {
			b.clone(time.Hour, 0)
			require.True(t, b.job(held))
			for range 2 {
				b.clone(other.uptime, other.slept)
				require.False(t, b.job(held))
				require.Equal(t, b.trueTime(), b.shared().Now())
				b.clone(time.Hour, 0)
				require.False(t, b.job(held))
				require.Equal(t, b.trueTime(), b.shared().Now())
			}
			time.Sleep(31 * oneDay)
			require.True(t, b.job(held))
		})
	}
	forEachOpening(t, "restored later with less uptime", func(t *testing.T, b *box, held bool) {
		b.clone(time.Hour, 0)
		require.True(t, b.job(held))
		time.Sleep(31 * oneDay)
		b.clone(time.Second, 0)
		require.True(t, b.job(held))
	})
}

func TestRareJobRunsEachTime(t *testing.T) {
	t.Parallel()
	for name, every := range map[string]time.Duration{"twice a year": halfYear, "yearly": 366 * oneDay} {
		forEachOpening(t, name, func(t *testing.T, b *box, held bool) {
			for range 4 {
				b.bootInto(every, 0, true)
				require.True(t, b.job(held))
				require.False(t, b.job(held))
				require.Equal(t, b.trueTime(), b.shared().Now())
			}
		})
	}
	forEachOpening(t, "after a gap that did not count", func(t *testing.T, b *box, held bool) {
		require.True(t, b.job(held))
		for _, want := range []bool{false, true, true} {
			b.bootInto(halfYear, 0, true)
			require.Equal(t, want, b.job(held))
		}
	})
	onBox(t, func(t *testing.T, b *box) {
		s := b.service()
		keep(t, s, "k", time.Hour)
		b.setSynchronized(true) // after the service has started
		require.NoError(t, s.Close())
		b.reboot(halfYear, 0)
		require.Equal(t, b.trueTime(), b.shared().Now())
	})
}

// In each case the job runs once, and comes again within hours although the clock shows months or years.
func TestWrongClockNeverRunsJobTwice(t *testing.T) {
	t.Parallel()
	const to1970, to2099 = -3 * tenYears, 99 * 365 * oneDay
	type boot struct {
		wrong        time.Duration
		synchronized bool
	}
	for name, boots := range map[string][]boot{
		"boot in 1970":                       {{0, true}, {to1970, false}, {0, true}},
		"first run in 1970":                  {{to1970, false}, {0, true}, {0, true}},
		"boot in 2099":                       {{0, true}, {to2099, false}, {0, true}},
		"time server in 2099":                {{0, true}, {to2099, true}, {0, true}},
		"time server in 1970":                {{0, true}, {to1970, true}, {0, true}},
		"boot half a year ahead":             {{0, true}, {halfYear, false}, {0, true}},
		"first run half a year behind":       {{-halfYear, false}, {0, true}},
		"time server half a year behind":     {{0, true}, {-halfYear, true}, {0, true}},
		"never synchronized, half year more": {{0, false}, {halfYear, false}},
	} {
		forEachOpening(t, name, func(t *testing.T, b *box, held bool) {
			for i, boot := range boots {
				b.bootInto(time.Hour, boot.wrong, boot.synchronized)
				require.Equal(t, i == 0, b.job(held), "boot %d", i)
			}
		})
	}
	forEachOpening(t, "stale boot between synchronized ones", func(t *testing.T, b *box, held bool) {
		b.setSynchronized(true)
		keep(t, b.shared(), "earlier", time.Hour)
		b.bootInto(halfYear, -halfYear, false) // the clock continues where it stopped
		require.True(t, b.job(held))
		b.bootInto(time.Hour, 0, true)
		require.False(t, b.job(held))
	})
	forEachOpening(t, "step within a synchronized boot", func(t *testing.T, b *box, held bool) {
		b.setSynchronized(true)
		require.True(t, b.job(held))
		for _, wrong := range []time.Duration{halfYear, to2099, 0} {
			b.setWrong(wrong)
			require.False(t, b.job(held))
		}
	})
}

func TestSmallStepBackCostsNoMoreThanItself(t *testing.T) {
	t.Parallel()
	onBox(t, func(t *testing.T, b *box) {
		keep(t, b.shared(), "k", time.Hour)
		b.setWrong(-time.Second)
		for range 3 {
			time.Sleep(time.Minute)
			require.Equal(t, b.trueTime().Add(-time.Second), b.shared().Now())
		}
	})
}
