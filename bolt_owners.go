package idem

import (
	"iter"
	"strings"

	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/platform/proc"
)

// residentOwner begins the owner of records claimed by a process that keeps the
// file open; what follows names the opening.
const residentOwner = "r:"

// Owner returns this opening of the file. See Liveness.
func (s *BoltStore) Owner() string { return s.owner }

// Alive reports whether an owner may still be at work: this opening of the file
// is, an earlier one is not, and a process that works without holding the file
// is looked up. See Liveness.
func (s *BoltStore) Alive(owner string) bool {
	if s.unlocked != nil && strings.HasPrefix(owner, residentOwner) {
		return s.unlocked.Holds(owner)
	}
	return ownerAlive(owner, s.Owner())
}

// LeaseRuns reports whether the lease of a Processing record still runs. See LeaseJudge.
func (s *BoltStore) LeaseRuns(rec Record) bool { return leaseRunsBy(s.db.Clock(), &rec) }

// leaseRunsBy reports whether the lease of a Processing record still runs.
func leaseRunsBy(c *clock.Clock, rec *Record) bool {
	return c.LeaseRuns(rec.UpdatedAt, rec.LeaseUntil, c.Now())
}

// ownerAlive judges an owner for a process that claims keys as self.
func ownerAlive(owner, self string) bool {
	if owner == self {
		return true
	}
	if strings.HasPrefix(owner, residentOwner) {
		return false // its holder had to let go of the file before anybody else could read the record
	}
	id, err := proc.ParseID(owner)
	return err != nil || id.Liveness() != proc.Dead
}

// noteOwner collects evidence of which openings have preceded the one that holds the file.
func (s *BoltStore) noteOwner(rec *Record) {
	if s.unlocked != nil && rec.State == Processing && strings.HasPrefix(rec.Owner, residentOwner) {
		s.unlocked.Wrote(proc.OfOwner(rec.Owner), rec.UpdatedAt)
	}
}

// notingOwners is noteOwner for a scan.
func (s *BoltStore) notingOwners(scan iter.Seq2[Record, error]) iter.Seq2[Record, error] {
	if s.unlocked == nil {
		return scan
	}
	return func(yield func(Record, error) bool) {
		scan(func(rec Record, err error) bool {
			s.noteOwner(&rec)
			return yield(rec, err)
		})
	}
}
