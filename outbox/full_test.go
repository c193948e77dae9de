package outbox

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// TestFullDisk: marks are written when there is room again, or given up after a last
// try when the relay is to stop.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	full := fmt.Errorf("commit: %w", idem.ErrFull)
	fatal := errors.New("fatal")
	tests := []struct {
		name   string
		errs   []error // of each try, the last one's from then on
		stopAt time.Duration
		want   error
		tries  int
		least  time.Duration
	}{
		{"room", []error{nil}, time.Hour, nil, 1, 0},
		{"room later", []error{full, full, full, nil}, time.Hour, nil, 4, 3500 * time.Millisecond},
		{"another error", []error{full, fatal}, time.Hour, fatal, 2, 500 * time.Millisecond},
		{"stopped", []error{full}, 100 * time.Millisecond, idem.ErrFull, 2, 100 * time.Millisecond},
		{"room when stopped", []error{full, nil}, 100 * time.Millisecond, nil, 2, 100 * time.Millisecond},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := newSession(&Relay{settings: Settings{MinBackoff: time.Second, MaxBackoff: time.Minute}}, "")
				var log strings.Builder
				WithLogger(slog.NewTextHandler(&log, nil))(s.Relay)
				s.publishing = t.Context()
				stop := time.AfterFunc(tt.stopAt, func() { close(s.stopped) })
				defer stop.Stop()
				began, tries := time.Now(), 0
				err := s.patiently(s.stopped, func() error {
					tries++
					return tt.errs[min(tries, len(tt.errs))-1]
				})
				require.ErrorIs(t, err, tt.want)
				require.Equal(t, tt.tries, tries)
				require.Equal(t, tt.errs[0] != nil, strings.Contains(log.String(), full.Error()))
				require.GreaterOrEqual(t, time.Since(began), tt.least)
			})
		})
	}
}

// The relay's own read keeps freed pages from being reused, so the last try must follow it.
func TestLastTryFollowsTheRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSession(&Relay{settings: Settings{MinBackoff: time.Hour, MaxBackoff: time.Hour, Grace: time.Minute}}, "")
		s.publishing = t.Context()
		s.reading, s.marking = true, true
		readEnds := time.Now().Add(time.Second)
		time.AfterFunc(time.Until(readEnds), func() { s.chunks <- chunk{} })
		go func() {
			s.marked <- marks{err: s.patiently(s.stopped, func() error {
				if time.Now().Before(readEnds) {
					return idem.ErrFull
				}
				return nil
			})}
		}()
		require.NoError(t, s.stop(nil))
	})
}

func TestCauseIsStoredAgainAfterAFullDisk(t *testing.T) {
	t.Parallel()
	s := newSession(&Relay{}, "")
	a := &aggregate{queue: []*Entry{{Number: 1, FailingSince: time.Now()}}}
	fail := func() map[uint64]attemptNote {
		s.noteCause(a, &Failure{Text: "no route", Unavailable: true})
		return s.takeMarks().notes
	}
	require.NoError(t, s.endMark(marks{unnoted: fail()}))
	require.Equal(t, "no route", fail()[1].Error)
	require.Empty(t, fail())
}
