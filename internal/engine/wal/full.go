package wal

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/idembolt/idem/internal/platform/disk"
)

// File systems such as btrfs and UBIFS need space even to overwrite, so a full disk can stop a
// write anywhere. Such a torn batch is rejected, and must never become whole. A later write could
// supply its missing end: a retry has the same value, and a power cut can keep only the end of the
// retry. The journal therefore writes nothing else until the torn batch has durably lost its
// header.

// writeBatch writes the encoded batch behind the last one.
func (l *Log) writeBatch() error {
	if err := l.voidTorn(); err != nil {
		return err
	}
	at := l.segmentStart(l.active) + l.offset
	_, cause := l.config.WriteAt(l.file, l.buf, at)
	if !disk.IsExhausted(cause) {
		return cause
	}
	stored := make([]byte, binary.BigEndian.Uint32(l.buf[4:])) // the padding does not count
	if _, err := l.file.ReadAt(stored, at); err != nil {
		return fmt.Errorf("%w, then %w", cause, err)
	}
	if bytes.HasPrefix(l.buf, stored) { // the file already had the end of the batch
		return nil
	}
	if !isZero(stored) {
		l.tornAt = at
	}
	if !l.config.Shared { // after a failed Erase, the disk may have other bytes than those just read
		if err := l.config.Sync(l.file); err != nil {
			return fmt.Errorf("%w, then %w", cause, err)
		}
	}
	return fmt.Errorf("%w: %w", ErrNoSpace, cause)
}

// voidTorn erases the header of the torn batch, if there is one. A shared journal keeps it, because
// it stops the other processes from appending too. The next opening then replaces that journal.
func (l *Log) voidTorn() error {
	if l.tornAt == 0 {
		return nil
	}
	if l.config.Shared {
		return ErrNoSpace
	}
	_, err := l.config.WriteAt(l.file, make([]byte, sectorSize), l.tornAt)
	if disk.IsExhausted(err) {
		return fmt.Errorf("%w: %w", ErrNoSpace, err)
	}
	if err != nil {
		return err
	}
	if err := l.config.Sync(l.file); err != nil {
		return err
	}
	l.tornAt = 0
	return nil
}
