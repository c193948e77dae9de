package wal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/idembolt/idem/internal/platform/dirty"
	"github.com/idembolt/idem/internal/platform/disk"
)

// Several processes append to a shared journal under the lock of the store, and sync after releasing it. Only the first segment is
// used, and only once, so the journal ends where the zeroes begin.
//
// The journal is synced before every commit of the store's file. It is continued only if nothing
// but zeroes follows its last valid batch, and is otherwise flushed. A writer that joins a journal
// without other writers first commits to the file.

// lookAhead is how many zeroes Follow takes for the end of the journal.
const lookAhead = 4096

// errUnclean means that only recovery can distinguish a torn batch from corruption.
var errUnclean = errors.New("the journal does not end in zeroes")

// syncs lets the goroutines of one process share their syncs.
type syncs struct {
	written atomic.Uint64 // sequence number of the last batch that was written or read
	synced  atomic.Uint64 // and of the last one that is known to be durable
	waiting sync.WaitGroup

	mu  sync.Mutex // held during a sync
	err error      // a sync that follows a failed one proves nothing
}

// IsShared reports whether there is a shared journal at path.
func IsShared(path string) bool {
	defer dirty.Exclude()()
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	return hasSharedFlag(f)
}

func hasSharedFlag(f *os.File) bool {
	var flag [1]byte
	_, err := f.ReadAt(flag[:], headerUsed)
	return err == nil && flag[0] == 1
}

// Join opens the journal that Read has found Joinable, behind its last batch. The caller has held the lock of the store since then.
func Join(path string, c Config, r Recovered, flushed uint64) (*Log, error) {
	mode := os.O_RDWR
	if c.ReadOnly {
		mode, c.Sync = os.O_RDONLY, disk.SyncReadOnly
	}
	f, err := os.OpenFile(path, mode, 0)
	if err != nil {
		return nil, err
	}
	l := &Log{file: f, path: path, config: c.withDefaults(), generation: flushed + 1}
	l.opened, err = disk.IDOf(f)
	if err = errors.Join(err, readHeader(f, &l.config)); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	if !c.ReadOnly {
		dirty.ExcludeReads(f)
		l.deserted = resign(f)
		enrol(f)
	}
	for _, b := range r.Batches {
		l.advance(b)
	}
	l.syncs.synced.Store(l.sequence)
	return l, nil
}

// WasDeserted reports whether a writer's Join has found no other writer.
func (l *Log) WasDeserted() bool { return l.deserted }

// IsSuperseded reports whether the path names another file, which other sharers may have continued. An earlier state of this journal does
// not supersede it. The caller holds the lock of the store, and has followed the journal to its
// end.
func (l *Log) IsSuperseded() bool {
	now, err := disk.IDAt(l.path)
	if err != nil || now.Same(l.opened) {
		return false
	}
	if now.Size > l.segmentStart(2) {
		return true
	}
	own := make([]byte, headerSize+l.offset)
	_, ownErr := l.file.ReadAt(own, 0)
	other, err := os.ReadFile(l.path)
	if ownErr != nil || err != nil {
		return true
	}
	own, other = bytes.TrimRight(own, "\x00"), bytes.TrimRight(other, "\x00")
	return len(other) >= len(own) || !bytes.HasPrefix(own, other)
}

// Leave reports whether the caller was the last writer that had the journal open. The caller holds the lock of the store.
func (l *Log) Leave() (last bool) { return resign(l.file) }

func (l *Log) advance(b Batch) {
	l.offset += b.Size()
	l.sequence = b.sequence
	l.syncs.written.Store(b.sequence)
}

// Follow calls fn with each batch that other processes have appended. A batch is valid during the call only, and may not be durable.
// Without the lock of the store, an error may only mean that a batch is being written.
func (l *Log) Follow(fn func(Batch) error) error {
	var buf []byte // what was read of the journal from its offset on
	for need := int64(lookAhead); ; {
		if need = min(need, l.Room()); int64(len(buf)) < need {
			size := int(min(need+lookAhead, l.Room())) // one read covers several batches and the zeroes behind them
			l.buf = slices.Grow(l.buf[:0], size)
			buf = l.buf[:size]
			if _, err := l.file.ReadAt(buf, headerSize+l.offset); err != nil {
				return err
			}
		}
		if isZero(buf[:need]) {
			return nil
		}
		if length := int64(binary.BigEndian.Uint32(buf[4:])); length > need && length <= l.Room() {
			need = length
			continue
		}
		b, size, ok := decodeBatch(buf, l.config.seed)
		if !ok || b.generation != l.generation || b.sequence != l.sequence+1 {
			return errUnclean
		}
		if err := fn(b); err != nil {
			return err
		}
		l.advance(b)
		buf, need = buf[min(size, int64(len(buf))):], lookAhead
	}
}

func isZero(b []byte) bool { return bytes.Count(b, []byte{0}) == len(b) }

// Pending returns a function that makes the batches so far durable. It must be called exactly once, and may run concurrently with
// any other call. Close waits for it.
func (l *Log) Pending() (sync func() error) {
	s, sequence := &l.syncs, l.sequence
	s.waiting.Add(1)
	return func() error {
		defer s.waiting.Done()
		if s.synced.Load() >= sequence {
			return nil
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.synced.Load() >= sequence {
			return nil
		}
		written := s.written.Load()
		if s.err == nil {
			s.err = l.config.Sync(l.file)
		}
		if s.err != nil {
			return fmt.Errorf("sync journal: %w", s.err)
		}
		s.synced.Store(written)
		return nil
	}
}
