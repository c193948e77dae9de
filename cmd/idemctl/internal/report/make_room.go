package report

import (
	"fmt"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
)

// makeRoom returns the advice for a store that is full, or nearly. enlarge says how to make room
// without deleting anything. A purge is offered only if there are records that it can select.
func (s *statistics) makeRoom(a *app.App, why, enlarge string) advice {
	given := advice{why: why, fix: enlarge}
	if s.Count(admin.StateExpired) > 0 {
		given.fix += " Expired records can be deleted safely."
		given.commands = append(given.commands, a.Hint("purge --expired"))
	}
	if age := s.halfOfOldestAge(); age != "" {
		given.fix += " Or purge the keys of an age after which you expect no duplicate, because a deleted key runs again."
		given.commands = append(given.commands, a.Hint("purge --older-than "+age))
	}
	if records.HasFile(&s.info) && (len(given.commands) > 0 || s.info.UsedBytes < s.info.FileBytes/2) {
		given.fix += " Compaction returns the file's unused space."
		given.commands = append(given.commands, a.Hint("compact"))
	}
	given.commands = append(given.commands, a.Hint("ls --sort size --limit 10"))
	return given
}

// halfOfOldestAge returns a value for --older-than that selects the earlier half of the time that
// the finished records span, or "" if that is under an hour: such keys still get duplicates.
func (s *statistics) halfOfOldestAge() string {
	const day = 24 * time.Hour
	var age time.Duration
	for _, state := range []idem.State{idem.Completed, idem.Failed} {
		if of := s.States[state.String()]; of != nil && !of.Oldest.IsZero() {
			age = max(age, s.now().Sub(of.Oldest)/2)
		}
	}
	switch {
	case age >= day:
		return fmt.Sprintf("%dd", age/day)
	case age >= time.Hour:
		return fmt.Sprintf("%dh", age/time.Hour)
	}
	return ""
}
