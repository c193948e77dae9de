package remote

import (
	"sync"
	"time"

	"github.com/idembolt/idem"
)

// This file holds the rules about time that the PostgreSQL and Redis stores share.

// Clock estimates a server's time from its answers and the monotonic clock. The local wall clock plays no part.
type Clock struct {
	began time.Time // with its monotonic reading

	mu     sync.Mutex
	origin time.Time     // the server's time at began
	last   time.Time     // what Now has returned
	lastAt time.Duration // and when, since began
}

// NewClock returns a clock that is valid after the first Learn.
func NewClock() *Clock { return &Clock{began: time.Now()} }

// Now never goes back. After the server's clock was set back, it runs at half speed until the two agree.
func (c *Clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := time.Since(c.began)
	now := c.origin.Add(at)
	if slowest := c.last.Add((at - c.lastAt) / 2); now.Before(slowest) {
		now = slowest
	}
	c.last, c.lastAt = now, at
	return now.UTC().Truncate(time.Microsecond)
}

// Read returns the server's current time, which goes back when the server's clock does.
func (c *Clock) Read() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.origin.Add(time.Since(c.began))
}

// Learn records a time that the server read between sent and now. The estimate changes only if it contradicts that.
func (c *Clock) Learn(server, sent time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	earliest, latest := server.Add(-time.Since(c.began)), server.Add(-sent.Sub(c.began))
	switch {
	case c.origin.Before(earliest):
		c.origin = earliest
	case c.origin.After(latest):
		c.origin = latest
	}
}

// KeepUntil returns when the server may drop a record: not before it expires, nor while its lease runs.
func KeepUntil(rec *idem.Record) time.Time {
	if rec.State == idem.Processing && rec.LeaseUntil.After(rec.ExpiresAt) {
		return rec.LeaseUntil
	}
	return rec.ExpiresAt
}
