package clock

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/platform/proc"
)

// store is what the file keeps of its time, on a machine whose wall clock can be set.
type store struct {
	step    time.Duration
	state   State
	machine []byte
}

// open starts the clock as one process after the other does, and keeps what a commit keeps.
func (s *store) open() *Clock {
	wall := func() time.Time { return time.Now().Add(s.step) }
	c := DecodeMachine(s.machine).Start(System(wall), s.state, Role{Grace: time.Minute})
	s.state, s.machine = c.State(c.Now()), c.Machine().Encode()
	return c
}

// TestLeaseOverSteps: a lease lasts as long as it says, whatever the wall clock is set to, plus the time before a step back.
func TestLeaseOverSteps(t *testing.T) {
	t.Parallel()
	const lease = 30 * time.Second
	for name, steps := range map[string][]time.Duration{
		"none":                   {0},
		"ahead within the lease": {20 * time.Second},
		"ahead beyond the lease": {time.Hour},
		"again and again":        {time.Minute, time.Hour, time.Second, 72 * time.Hour},
		"ahead and back":         {time.Hour, -time.Hour},
		"back and ahead":         {-time.Hour, time.Hour},
		"too short to count":     {smallestSkip / 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := &store{}
				given := s.open().Now()
				began := time.Now()
				for _, d := range steps {
					time.Sleep(time.Second)
					if d < 0 {
						began = began.Add(time.Second)
					}
					s.step += d
					s.open()
				}
				time.Sleep(lease - smallestSkip - time.Since(began))
				c := s.open()
				require.True(t, c.LeaseRuns(given, given.Add(lease), c.Now()))
				time.Sleep(smallestSkip + 10*time.Microsecond) // the file keeps whole microseconds
				c = s.open()
				require.False(t, c.LeaseRuns(given, given.Add(lease), c.Now()))
			})
		})
	}
}

// TestSetBack: the store's time continues from the opening that finds the wall clock set
// back, and what it skipped is remembered where it was set ahead.
func TestSetBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &store{}
		opened := s.open().Now()
		s.step = -time.Hour
		time.Sleep(time.Second)
		require.WithinDuration(t, opened, s.open().Now(), 10*time.Microsecond, "uptime alone is no evidence")
		time.Sleep(time.Minute)
		c := s.open()
		require.WithinDuration(t, opened.Add(time.Minute), c.Now(), 10*time.Microsecond)
		require.Empty(t, c.Machine().skipped)
		s.step = time.Hour
		c = s.open()
		require.WithinDuration(t, opened.Add(time.Second+time.Minute+time.Hour), c.Now(), 10*time.Microsecond)
		require.Len(t, c.Machine().skipped, 1)
		require.WithinDuration(t, opened.Add(time.Minute), c.Machine().skipped[0].From, 10*time.Microsecond)
		require.Equal(t, c.view.Load().base, c.Machine().skipped[0].To)
	})
}

// TestAnotherBoot: another clock says nothing about this one.
func TestAnotherBoot(t *testing.T) {
	t.Parallel()
	now := time.Now().Truncate(time.Microsecond).UTC()
	wall := func() time.Time { return now }
	here := proc.Clock()
	require.NotEmpty(t, here)
	skipped := []Span{{now.Add(-time.Hour), now.Add(-time.Minute)}}
	ahead := now.Add(time.Hour - proc.Uptime())

	c := Machine{clock: here, zero: ahead, skipped: skipped, offsets: []time.Duration{-time.Hour}}.Start(System(wall), State{Now: now}, Role{Grace: time.Minute})
	require.WithinRange(t, c.view.Load().base, now.Add(time.Hour), now.Add(2*time.Hour))
	require.Equal(t, skipped, c.Machine().skipped)

	for _, m := range []Machine{{}, {clock: "another", zero: ahead, skipped: skipped}} {
		c := m.Start(System(wall), State{Now: now.Add(-time.Second)}, Role{Grace: time.Minute})
		require.Equal(t, now, c.view.Load().base)
		require.Empty(t, c.Machine().skipped)
		require.Equal(t, here, c.Machine().clock)
	}
}

func TestSkipsAreBounded(t *testing.T) {
	t.Parallel()
	s := &store{}
	for range 3 * maxSkips {
		s.step += time.Hour
		s.open()
	}
	c := s.open()
	require.Len(t, c.Machine().skipped, maxSkips)
	last := c.Machine().skipped[maxSkips-1]
	require.WithinDuration(t, c.Now(), last.To, time.Minute, "the newest is kept")
	require.Len(t, DecodeMachine(s.machine).skipped, maxSkips, "as many as the stored form can hold")
}
