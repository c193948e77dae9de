package live

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/view"
	"github.com/idembolt/idem/internal/platform/disk"
)

const (
	// copiedAtOnce is how much is copied between two looks at the header.
	copiedAtOnce = 256 << 10
	// leastCopies is how often a copy is attempted even if that exceeds patience.
	leastCopies = 3
)

// Copy writes one commit to a new file, and syncs nothing. It returns the state and the segments, oldest first, that complete the
// copy to the store at one moment during the call. The whole file must be read between two commits, or the error is ErrBusy.
func (s *Store) Copy(ctx context.Context, path string) (newest format.State, segments []*view.Segment, err error) {
	to, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
	if err != nil {
		return newest, nil, err
	}
	defer func() { err = boltfile.MarkNoSpace(errors.Join(err, to.Close())) }()
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.copyNewest(ctx, to); err != nil {
		return newest, nil, err
	}
	for _, segment := range s.Reader.Current().Segments() {
		segments = append([]*view.Segment{segment.Capture(s.counter)()}, segments...)
	}
	segments[0].Counts.Add(s.Reader.Memo().Appended(), s.counter) // the copy has only the head of the memo
	return s.journal.newest(s.found.State), segments, requireSoundPages(to, s.commit.meta)
}

func (s *Store) copyNewest(ctx context.Context, to *os.File) error {
	buf := make([]byte, copiedAtOnce)
	for began, tries := time.Now(), 0; tries < leastCopies || time.Since(began) < patience; tries++ {
		err := s.reload()
		if s.stalled = (time.Time{}); err != nil {
			return err
		}
		if err := s.commit.copyTo(ctx, to, buf); !errors.Is(err, errOvertaken) {
			return err
		}
	}
	return ErrBusy
}

// copyTo copies free pages too, which the next commit may be filling: they stay free in the copy.
func (c *commit) copyTo(ctx context.Context, to *os.File, buf []byte) error {
	size := c.meta.Size()
	if err := errors.Join(to.Truncate(size), disk.Preallocate(to, 0, size)); err != nil {
		return err
	}
	for offset := int64(0); offset < size; offset += int64(len(buf)) {
		part := buf[:min(int64(len(buf)), size-offset)]
		_, err := c.ReadAt(part, offset)
		if errors.Is(err, io.EOF) {
			return fmt.Errorf("%w: the file is truncated", storage.ErrCorrupt)
		}
		if err = cmp.Or(ctx.Err(), err); err != nil {
			return err
		}
		if _, err := to.WriteAt(part, offset); err != nil {
			return err
		}
	}
	return nil
}

// requireSoundPages rejects a corrupt copy, which opening it for writing would repair unnoticed.
func requireSoundPages(f *os.File, meta pagewalk.Meta) error {
	first := pagewalk.CheckDirectory(f, meta)
	err := pagewalk.Walk(f, meta.Size(), meta, func(p pagewalk.Problem) bool {
		if first == nil && !p.Leaked {
			first = p
		}
		return first == nil
	})
	if first != nil {
		return fmt.Errorf("%w: %w", storage.ErrCorrupt, first)
	}
	return err
}
