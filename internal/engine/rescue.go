package engine

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"

	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/wal"
)

// hasLostJournal reports whether another program has removed or replaced the journal.
func (s *service) hasLostJournal() bool { return s.log != nil && s.log.CheckIdentity() != nil }

// appendFailed first saves the items of a lost journal, whose last copy is in memory. Sharers must not do that: they would continue with a
// new journal, which the old one overwrites if it is put back.
func (s *service) appendFailed(cause error) error {
	if !s.hasLostJournal() {
		return s.w.Health.Poison(cause)
	}
	if err := s.finishLostJournal(s.flushLog()); err != nil {
		return s.w.Health.Poison(fmt.Errorf("%w; %w", cause, err))
	}
	return s.w.Health.Poison(fmt.Errorf("%w; its records were saved in the file", cause))
}

func (s *service) flushLog() error {
	if s.hasLostJournal() {
		_ = s.closeLog() // on a full disk, the flush needs the space of the removed journal
	}
	return s.direct.flushLog()
}

// finishLostJournal declares the file complete, but only after a flush that succeeded. Until then, an opening reports the missing journal.
// Whatever is at the journal's path stays.
func (s *service) finishLostJournal(flushed error) error {
	err := cmp.Or(flushed, s.w.Health.Usable())
	if err == nil {
		err = s.finalCommit()
	}
	if err != nil { // the cause is not wrapped, because a lack of space is harmless everywhere else
		return fmt.Errorf("%w: the records of the lost journal could not be saved (%s): put it back", storage.ErrJournal, err.Error())
	}
	return nil
}

// checkReplacement reports a file in place of the journal that will keep the store from opening.
func (s *service) checkReplacement() error {
	c := s.w.Config.Log
	c.ReadOnly = true
	_, err := wal.Read(s.w.LogPath(), c, s.w.Stored().Flushed)
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return fmt.Errorf("all records are saved, but the journal was replaced: move %s aside: %w", s.w.LogPath(), err)
}
