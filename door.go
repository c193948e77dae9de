package idem

import "github.com/idembolt/idem/internal/engine"

// Internal is the one door through which idemctl and this module's packages maintain a store.
// Applications must not use it, because its methods may change in any release.
var Internal door

// door has no state. Its other methods are in the files of their subjects.
type door struct{}

// Engine returns the storage engine of s, with its buckets and lost ranges.
func (door) Engine(s *BoltStore) *engine.DB { return s.db }

// Opening returns the settings of c that only this module may change.
func (door) Opening(c *BoltConfig) *engine.Opening { return &c.opening }

// Visitor returns c for a short-lived holder of the file. See engine.Opening.
func (door) Visitor(c BoltConfig) BoltConfig {
	c.opening.Visitor = true
	return c
}
