package store_test

import (
	"bytes"
	"io/fs"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/tests/internal/hook"
)

// diskEvent is one thing that happened to the bbolt file or its journal.
type diskEvent struct {
	what diskWhat
	off  int64
	data []byte
	size int64 // of the bbolt file
}

type diskWhat int

const (
	fileWrite diskWhat = iota
	fileSync
	logMaking  // the journal is written under its temporary name
	logCreated // it has got its name, which the directory may not have yet
	logWrite
	logSync
	logRemoved
)

// diskLog records what a store does to its files, in order. A sync is recorded
// when it is known to have ended.
type diskLog struct {
	t    *testing.T
	path string
	base diskImage // what was on disk before

	mu       sync.Mutex
	events   []diskEvent
	logThere bool
	logPath  string // of the journal that is there, or else of the next one
	made     []byte // of a journal that is being made
}

// recordDisk configures a store so that the log gets its writes. The files must
// not change until it is opened.
func recordDisk(t *testing.T, path string, c idem.BoltConfig) (*diskLog, idem.BoltConfig) {
	t.Helper()
	l := &diskLog{t: t, path: path, base: readDisk(t, path)}
	l.logThere, l.logPath = l.base.log != nil, l.base.logPath(path)
	hook.Of(&c).Tap, hook.Of(&c).Commit = l.tap, l.commit
	hook.Of(&c).Pages = func(f pagewalk.File) pagewalk.File { return recordedPages{f, l} }
	return l, c
}

// recordedPages records the writes that do not go through bbolt, such as a new freelist after a repair.
type recordedPages struct {
	pagewalk.File
	log *diskLog
}

func (r recordedPages) WriteAt(b []byte, off int64) (int, error) {
	r.log.fileWrite(b, off)
	return r.File.WriteAt(b, off)
}

func (r recordedPages) Sync() error {
	r.log.add(diskEvent{what: fileSync})
	return nil
}

func (l *diskLog) tap(db *bolt.DB, c *wal.Config) {
	db.NoSync = true // what was synced is decided here
	hookWrites(l.t, db, func(next pwrite, b []byte, off int64) (int, error) {
		l.fileWrite(b, off)
		return next(b, off)
	})
	c.WriteAt = func(f *os.File, b []byte, off int64) (int, error) {
		old := make([]byte, len(b))
		if _, err := f.ReadAt(old, off); err == nil && slices.Contains(wal.Paths(l.path), f.Name()) && bytes.Equal(old, b) {
			return len(b), nil // sectors are atomic, so rewriting their contents cannot tear them
		}
		what := logWrite
		if !l.there() {
			what = logMaking
		}
		l.add(diskEvent{what: what, off: off, data: b})
		return f.WriteAt(b, off)
	}
	c.Sync = func(*os.File) error {
		if l.there() {
			l.add(diskEvent{what: logSync})
			return nil
		}
		l.add(diskEvent{what: logCreated})
		l.mu.Lock()
		defer l.mu.Unlock()
		l.logThere = true
		return nil
	}
}

// commit notes when a commit is durable.
func (l *diskLog) commit(next func() error) error {
	err := next()
	l.add(diskEvent{what: fileSync})
	return err
}

func (l *diskLog) fileWrite(b []byte, off int64) {
	info, err := os.Stat(l.path)
	if err != nil {
		l.t.Errorf("stat: %v", err)
		return
	}
	if off < int64(2*os.Getpagesize()) { // bbolt has just synced the data pages
		l.add(diskEvent{what: fileSync})
	}
	l.add(diskEvent{what: fileWrite, off: off, data: b, size: info.Size()})
}

func (l *diskLog) add(e diskEvent) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.settle()
	e.data = append([]byte(nil), e.data...)
	l.events = append(l.events, e)
}

// now is the number of events so far: a point in time.
func (l *diskLog) now() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.settle()
	return len(l.events)
}

// there reports whether there is a journal.
func (l *diskLog) there() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.settle()
	return l.logThere
}

// settle adds what is known to have happened since the last event.
func (l *diskLog) settle() {
	if l.logThere && l.named() {
		if _, err := os.Lstat(l.logPath); err != nil {
			l.logPath = l.path + wal.Suffix
			l.events, l.logThere = append(l.events, diskEvent{what: logRemoved}), false
		}
	}
}

// named reports whether a new journal has had the time to get its name: the
// events after its creation come after that.
func (l *diskLog) named() bool {
	return len(l.events) == 0 || l.events[len(l.events)-1].what != logCreated
}

// diskImage is the content of a store's files; log is nil if there is none.
type diskImage struct {
	file, log []byte
	former    bool   // log has the name that earlier releases gave it
	spent     []byte // a journal without new batches under the other name, or nil
}

func (d diskImage) logPath(store string) string {
	if d.former {
		return store + wal.FormerSuffix
	}
	return store + wal.Suffix
}

func (d diskImage) spentPath(store string) string { return diskImage{former: !d.former}.logPath(store) }

// readDisk takes the shorter of two journals for the spent one; see withSpent.
func readDisk(t *testing.T, path string) diskImage {
	t.Helper()
	read := func(name string) []byte {
		content, err := os.ReadFile(name)
		if err != nil {
			require.ErrorIs(t, err, fs.ErrNotExist)
		}
		return content
	}
	d := diskImage{file: read(path), log: read(path + wal.Suffix), spent: read(path + wal.FormerSuffix)}
	require.NotNil(t, d.file)
	if d.spent != nil && (d.log == nil || len(d.spent) > len(d.log)) {
		d.log, d.spent, d.former = d.spent, d.log, true
	}
	return d
}

func (d diskImage) write(t *testing.T, path string) {
	t.Helper()
	require.NoError(t, os.WriteFile(path, d.file, 0o600))
	for name, content := range map[string][]byte{d.logPath(path): d.log, d.spentPath(path): d.spent} {
		if content == nil {
			require.NoError(t, removeAny(name))
		} else {
			require.NoError(t, os.WriteFile(name, content, 0o600))
		}
	}
}

func removeAny(path string) error {
	if err := os.Remove(path); err != nil && !os.IsNotExist(err) {
		return err
	}
	return nil
}

// crash is a moment at which the power fails: what is on disk for sure, and what
// may be there, whole or in parts, or not.
type crash struct {
	at      int // event that has begun; all before it have ended
	durable diskImage
	pending struct {
		file, log []diskEvent
		created   []byte // the journal, if its name may be lost
		removed   bool   // the journal's removal may be lost
	}
}

// crashes calls fn for every moment of the recording.
func (l *diskLog) crashes(fn func(*crash)) {
	c := &crash{durable: l.base}
	c.durable.file, c.durable.log = bytes.Clone(l.base.file), bytes.Clone(l.base.log)
	for i, e := range l.events {
		c.at = i
		c.begin(e, &l.made)
		fn(c)
	}
	c.at = len(l.events)
	fn(c)
}

// begin brings the disk to the moment at which the event has begun.
func (c *crash) begin(e diskEvent, made *[]byte) {
	if e.what != logCreated && c.pending.created != nil {
		c.durable.log, c.pending.created = c.pending.created, nil
	}
	if c.pending.removed {
		c.durable = diskImage{file: c.durable.file}
		c.pending.removed = false
	}
	switch e.what {
	case fileWrite:
		c.durable.file = grown(c.durable.file, e.size)
		c.pending.file = append(c.pending.file, e)
	case fileSync:
		c.durable.file = whole(c.durable.file, c.pending.file)
		c.pending.file = nil
	case logMaking:
		*made = whole(grown(*made, e.off+int64(len(e.data))), []diskEvent{e})
	case logCreated:
		c.pending.created, *made = *made, nil
	case logWrite:
		c.pending.log = append(c.pending.log, e)
	case logSync:
		c.durable.log = whole(c.durable.log, c.pending.log)
		c.pending.log = nil
	case logRemoved:
		c.pending.removed = true
	}
}

func grown(b []byte, size int64) []byte {
	return append(b, make([]byte, max(0, size-int64(len(b))))...)
}

func whole(b []byte, writes []diskEvent) []byte {
	for _, w := range writes {
		copy(b[w.off:], w.data)
	}
	return b
}

// image is one of the states that the disk may be in after the crash.
func (c *crash) image(random *rand.Rand) diskImage {
	d := diskImage{file: append([]byte(nil), c.durable.file...)}
	tear(d.file, c.pending.file, random)
	switch {
	case c.pending.created != nil && random.IntN(2) == 0:
		d.log = append([]byte(nil), c.pending.created...)
	case c.durable.log != nil && !(c.pending.removed && random.IntN(2) == 0):
		d.log = append([]byte(nil), c.durable.log...)
		tear(d.log, c.pending.log, random)
		if d.former = c.durable.former; random.IntN(2) == 0 { // the recording does not show when it is removed
			d.spent = c.durable.spent
		}
	}
	return d
}
