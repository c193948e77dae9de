// Package live reads a store that another process holds. It takes no lock, writes nothing, and does not map the file, which the
// holder may truncate. Each read sees one commit and the journal as it was during that commit, which is what a crash would have left.
// See docs/adr/0027-reading-a-held-file.md.
package live

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"sync"
	"time"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/view"
	"github.com/idembolt/idem/internal/platform/disk"
	"github.com/idembolt/idem/internal/platform/waitline"
)

// patience is how long a read or a copy is repeated without progress.
const patience = 5 * time.Second

// ErrBusy is returned when the holder's commits leave no time for a read or a copy.
var ErrBusy = errors.New("it commits too often to be read without its admin socket")

// ErrReplaced is returned when the path has come to name another file, so that the journal of the open one is gone.
var ErrReplaced = errors.New("the store was replaced while it was read: try again")

// Config configures a Store.
type Config struct {
	view.Rules
	Source clock.Source
	Grace  format.Grace
}

// Store is the view.File of a held store. It is safe for concurrent use.
type Store struct {
	// Reader reads through the store. Items are read with Store.Get and Store.Scan instead.
	Reader *view.Reader
	// Tolerated is corruption that the opening found and could do without, or nil.
	Tolerated error

	path    string
	file    *os.File
	counter format.Counter
	session *Session
	started time.Time // when the last service started, according to the file

	mu       sync.Mutex // held during a read
	commit   *commit
	root     pagewalk.Bucket
	found    format.Stored // in commit
	journal  *journal
	stalled  time.Time // since when reads have only been overtaken, or zero
	resident int64     // see Holds
}

// Open opens the store at a path whose lock was just denied. A file of an earlier format is
// boltfile.ErrLocked.
func (session *Session) Open(path string, c Config) (*Store, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	s := &Store{path: path, file: file, counter: c.Counter, session: session, journal: session.journal.Swap(nil)}
	if s.journal == nil {
		s.journal = newJournal()
	}
	if err := s.load(); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	newest := s.journal.newest(s.found.State)
	by := newest.StartClock(s.found.Machine, c.Source, s.found.Role(c.Grace, false, true))
	s.started = by.Join(s.found.Machine, newest.Time, waitline.ResidentSince(file))
	s.Reader, s.Tolerated = view.NewReader(s, &s.found, &view.Journal{}, by, c.Rules), s.found.Tolerated
	s.publish()
	s.lookForResident()
	s.stalled = time.Time{}
	session.held.Store(true)
	return s, nil
}

// Close closes the file, and leaves what was read of the journal to the session. No other call may be in progress.
func (s *Store) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.session.journal.Store(s.journal)
	return s.file.Close()
}

// load finds a commit that is still the newest when the journal has been read to its end. Batches are read only once, so a second
// attempt is quick.
func (s *Store) load() error {
	for {
		if s.stalled.IsZero() {
			s.stalled = time.Now()
		} else if time.Since(s.stalled) > patience {
			s.stalled = time.Time{}
			return ErrBusy
		}
		c, err := newestCommit(s.file)
		if err != nil {
			return err
		}
		root := pagewalk.Read(c, c.meta).Root()
		found, err := format.ReadStored(root, format.Reading{Known: s.found.Runs, LeaveCensus: true})
		switch {
		case c.overtaken:
			continue
		case err != nil:
			return err
		case format.IsEarlier(found.Format): // it does not announce its journal, or keep a census in it
			return boltfile.ErrLocked
		}
		if err = s.journal.follow(s.path, &found, s.counter); !c.isNewest() {
			continue
		}
		if err != nil {
			return s.journalError(err)
		}
		s.commit, s.root, s.found = c, root, found
		return nil
	}
}

func (s *Store) journalError(err error) error {
	opened, openErr := disk.IDOf(s.file)
	if named, nameErr := disk.IDAt(s.path); openErr == nil && (nameErr != nil || !named.Same(opened)) {
		return ErrReplaced
	}
	return view.JournalError(err)
}

func (s *Store) publish() {
	active, frozen := s.journal.levels(s.found.State.Flushed)
	s.Reader.Adopt(&s.found, active, frozen)
	s.Reader.RememberMemo(s.Reader.ReadMemo(s.commit.meta))
}

// reload makes the reader see everything that was acknowledged before the call. The caller holds mu.
func (s *Store) reload() error {
	err := s.load()
	if err == nil {
		s.publish()
	}
	return err
}

// Read implements view.File. It calls fn again, with a new view, if a commit overtakes it.
func (s *Store) Read(fn func(root pagewalk.Bucket) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		if !s.commit.isNewest() {
			if err := s.reload(); err != nil {
				return err
			}
		}
		if err := fn(s.root); !s.commit.overtaken {
			if !errors.Is(err, view.ErrMoved) {
				s.stalled = time.Time{}
			}
			return err
		}
	}
}

// Settle implements view.File. The view always belongs to the commit that Read shows.
func (s *Store) Settle() error { return nil }

// Touched implements view.File. A scan that passes an item has made progress.
func (s *Store) Touched(pagewalk.Bucket, int) { s.stalled = time.Time{} }

// Scanned implements view.File.
func (s *Store) Scanned(root pagewalk.Bucket, bytes int) { s.Touched(root, bytes) }

// ReadAt implements view.File.
func (s *Store) ReadAt(b []byte, offset int64) (int, error) { return s.file.ReadAt(b, offset) }

// Used implements view.File. It is an upper bound if the holder has stored no freelist.
func (s *Store) Used() (used int64) {
	_ = s.Read(func(root pagewalk.Bucket) error { // 0 stands for an error
		meta := root.Commit()
		used = meta.Size() - int64(pagewalk.FreePages(s.commit, meta))*meta.PageSize
		return nil
	})
	return used
}

// Stat returns the size and the mode of the file.
func (s *Store) Stat() (fs.FileInfo, error) { return s.file.Stat() }

// Get is view.Reader.Get.
func (s *Store) Get(key []byte, fn func(value, counts []byte) error) error {
	var value, counts []byte // pages are not mapped, so these outlast the read
	if err := s.Reader.Get(key, func(v, c []byte) error { value, counts = v, c; return nil }); err != nil {
		return err
	}
	return fn(value, counts)
}

// Scan is view.Reader.Scan. When a commit overtakes it, it continues behind the last key in the next one.
func (s *Store) Scan(prefix, after []byte, fn func(key, value, counts []byte) bool) (err error) {
	after = bytes.Clone(after)
	for again := true; again && err == nil; {
		again = false
		err = s.Reader.Scan(prefix, after, func(key, value, counts []byte) bool {
			if again = s.commit.overtaken; again { // the counts may be missing
				return false
			}
			after = append(after[:0], key...)
			return fn(key, value, counts)
		})
	}
	return err
}
