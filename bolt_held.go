package idem

import (
	"fmt"
	"iter"
	"strings"

	"github.com/idembolt/idem/internal/engine/view/live"
	"github.com/idembolt/idem/internal/platform/flockinfo"
	"github.com/idembolt/idem/internal/platform/procid"
)

func newLockedError(path string) *LockedError {
	locked := &LockedError{Path: path}
	if pid, ok := flockinfo.Holder(path); ok {
		locked.PID, locked.Command = pid, flockinfo.Command(pid)
	}
	return locked
}

// busyError names the holder whose commits have left no time for a read.
func busyError(path string) error { return fmt.Errorf("%w: %w", newLockedError(path), live.ErrBusy) }

// noteOwner collects evidence of which openings have preceded the one that holds the file.
func (s *BoltStore) noteOwner(rec *Record) {
	if s.unlocked != nil && rec.State == Processing && strings.HasPrefix(rec.Owner, residentOwner) {
		s.unlocked.Wrote(procid.OfOwner(rec.Owner), rec.UpdatedAt)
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
