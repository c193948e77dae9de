package idemtest

import (
	"time"

	"github.com/idembolt/idem"
)

const day = 24 * time.Hour

// remains wants the key's record to expire after about d, and returns it.
func (c caller) remains(d time.Duration) idem.Record {
	c.t.Helper()
	rec, err := c.g.Store().Get(c.t.Context(), c.key)
	if left := rec.ExpiresAt.Sub(idem.StoreNow(c.g.Store())); err != nil || (left-d).Abs() > time.Hour {
		c.t.Errorf("Get(%q) = a record that expires in %s, %v, want %s", c.key, left, err, d)
	}
	return rec
}

func retentionSlides(c caller) {
	sliding := idem.WithSlidingRetention()
	c.runs("a", "1", nil, idem.WithRetention(day), sliding)
	c.answers("a", "1", nil, idem.WithRetention(4*day))
	first := c.remains(day + day/4)

	c.answers("a", "1", nil, idem.WithRetention(4*day), sliding)
	renewed := c.remains(5 * day)
	if !renewed.UpdatedAt.Equal(first.UpdatedAt) {
		c.t.Errorf("the renewal of %q moved UpdatedAt from %s to %s", c.key, first.UpdatedAt, renewed.UpdatedAt)
	}
	c.answers("a", "1", nil, idem.WithRetention(4*day), sliding)
	c.answers("a", "1", nil, idem.WithRetention(day), sliding)
	if c.remains(5*day).Version != renewed.Version {
		c.t.Errorf("a replay of %q wrote its record, although no renewal was due", c.key)
	}
	c.answers("b", "", idem.ErrMismatch, idem.WithRetention(8*day), sliding)
	c.remains(10 * day)
}

func retentionSurvives(c caller) {
	c.runs("a", "", errRefused, idem.WithKeepFailure(), idem.WithRetention(9*day))
	c.runs("a", "1", nil, idem.WithRetention(day))
	c.remains(9 * day)
	c.runs("b", "2", nil, idem.WithRerunOnChange(), idem.WithRetention(day))
	c.remains(9 * day)
	c.runs("b", "3", nil, idem.WithForce(), idem.WithRetention(day))
	c.remains(day)
}
