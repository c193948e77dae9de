package idempg

import (
	"context"
	"io"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"
)

// endOf returns how long the current life lasts from now on.
func endOf(l *life, during func()) time.Duration {
	alive, began := l.contextOf(l.owner()), time.Now()
	during()
	<-alive.Done()
	return time.Since(began)
}

func TestLifeAfterLoss(t *testing.T) {
	starting, rejected := &pgconn.PgError{Code: codeStarting}, &pgconn.PgError{Code: "28000"}
	for name, c := range map[string]struct {
		dismissed    bool
		reconnect    error
		silent, want time.Duration
	}{
		"forwarder down":          {false, syscall.ECONNREFUSED, 0, giveUp},
		"cut in a smart shutdown": {false, starting, 0, giveUp},
		"cut after a silence":     {false, context.DeadlineExceeded, giveUp, probeEvery},
		"cut heard late":          {false, nil, comeBack, 0},
		"restart":                 {true, syscall.ECONNREFUSED, probeEvery, unconfirmedFor - probeEvery},
		"recovery":                {true, starting, 0, unconfirmedFor},
		"dismissal heard late":    {true, io.EOF, time.Minute, 0},
		"locked out":              {true, rejected, 0, giveUp},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var l life
				l.begin()
				require.NoError(t, l.held(l.now()))
				require.Equal(t, c.want, endOf(&l, func() {
					l.lost(io.EOF, time.Now().Add(-c.silent), c.dismissed)
					for range 4 {
						l.unreachable(c.reconnect)
						time.Sleep(c.want / 5)
					}
				}))
			})
		})
	}
}

// TestLifeFlapping: others may miss a brief session between two outages.
func TestLifeFlapping(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for session, want := range map[time.Duration]time.Duration{giveUp / 2: giveUp, steady: steady + giveUp} {
			var l life
			l.begin()
			require.NoError(t, l.held(l.now()))
			require.Equal(t, want, endOf(&l, func() {
				l.lost(io.EOF, time.Now(), false)
				require.NoError(t, l.held(l.now()))
				time.Sleep(session)
				l.lost(io.EOF, time.Now(), false)
			}))
		}
	})
}
