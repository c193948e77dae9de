package keylist

import (
	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/doubt"
)

// lookupSize is how many suspect rows are held in memory.
const lookupSize = 1000

// Lookup returns the state of each key in the store, or 0 if it has no unexpired record.
type Lookup func(keys []idem.Key) ([]idem.State, error)

// suspects are rows with doubts about their values, which their records may excuse.
type suspects struct {
	keys   []idem.Key
	doubts [][]doubt.Doubt // by key
}

// suspect notes doubts about the values of the current row.
func (p *parser) suspect(doubts ...doubt.Doubt) { p.suspicion = append(p.suspicion, doubts...) }

// hold reports the doubts about the values of a valid row, or keeps them for a lookup.
func (c *checker) hold(key idem.Key) error {
	if c.suspicion == nil {
		return nil
	}
	if c.lookup == nil {
		for _, d := range c.suspicion {
			c.needsLookup = c.needsLookup || !c.AsIs.Has(d.Kind)
		}
		c.report.Add(c.suspicion...)
		return nil
	}
	c.held.keys, c.held.doubts = append(c.held.keys, key), append(c.held.doubts, c.suspicion)
	if len(c.held.keys) < lookupSize {
		return nil
	}
	return c.judgeHeld()
}

// judgeHeld reports the doubts of the held rows. Any record excuses the spelling of its key, and a
// completed one also the other cells.
func (c *checker) judgeHeld() error {
	held := c.held
	if c.held = (suspects{}); held.keys == nil {
		return nil
	}
	states, err := c.lookup(held.keys)
	if err != nil {
		return err
	}
	for i, state := range states {
		for _, d := range held.doubts[i] {
			if d.Key != "" && state != 0 {
				c.report.Done(d)
			} else if state != idem.Completed {
				c.report.Add(d)
			}
		}
	}
	return nil
}
