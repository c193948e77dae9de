package store_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"slices"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/platform/disk"
)

const cachePage = 4096

// pageCache models the disk under a store whose real files stand for Linux's page cache. A failed sync marks the dirty pages clean
// without storing them, so they stay readable and no later sync writes them. Names and sizes are durable immediately.
type pageCache struct {
	t    *testing.T
	path string
	// syncing is called before each sync, with mu held, and reports whether the sync fails.
	syncing func() (fails bool)

	mu    sync.Mutex
	files map[string]*cachedFile
}

// cachedFile is the bbolt file or one journal.
type cachedFile struct {
	stored  []byte
	clean   []byte       // the cache at the last sync, which reveals writes that pass no hook
	written map[int]bool // offsets of the pages that were written since, possibly with the same bytes
}

func newPageCache(t *testing.T, path string) *pageCache {
	content := readDisk(t, path).file
	return &pageCache{t: t, path: path, files: map[string]*cachedFile{
		"": {stored: content, clean: slices.Clone(content), written: map[int]bool{}},
	}}
}

func (p *pageCache) hooks() engine.Hooks {
	return engine.Hooks{
		Disk: disk.Calls{WriteAt: p.writeAt, Sync: p.sync, ReadStored: p.readStored},
		Tap: func(db *bolt.DB, _ *wal.Config) {
			db.NoSync = true // bbolt syncs before and after it writes a header
			hookWrites(p.t, db, func(_ pwrite, b []byte, off int64) (int, error) { return p.commitWrite(b, off) })
		},
	}
}

func (p *pageCache) commitWrite(b []byte, off int64) (int, error) {
	f, err := os.OpenFile(p.path, os.O_RDWR, 0)
	if err != nil {
		return 0, err
	}
	defer func() { assert.NoError(p.t, f.Close()) }()
	if off >= int64(2*os.Getpagesize()) {
		return p.writeAt(f, b, off)
	}
	if err := p.sync(f); err != nil {
		return 0, err
	}
	if n, err := p.writeAt(f, b, off); err != nil {
		return n, err
	}
	return len(b), p.sync(f)
}

// file finds a journal by the random bytes of its header, because it is renamed and replaced.
func (p *pageCache) file(f *os.File) *cachedFile {
	var id []byte
	if f.Name() != p.path {
		id = make([]byte, 48)
		if _, err := f.ReadAt(id, 0); !errors.Is(err, io.EOF) { // a full disk can leave less
			assert.NoError(p.t, err)
		}
	}
	if p.files[string(id)] == nil {
		p.files[string(id)] = &cachedFile{written: map[int]bool{}}
	}
	return p.files[string(id)]
}

func (p *pageCache) writeAt(f *os.File, b []byte, off int64) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	n, err := f.WriteAt(b, off)
	for c, at := p.file(f), int(off)/cachePage*cachePage; at < int(off)+n; at += cachePage {
		c.written[at] = true
	}
	return n, err
}

func (p *pageCache) sync(f *os.File) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	fails, c, cached := p.syncing(), p.file(f), p.content(f)
	c.stored = c.writeBack(cached, func() bool { return !fails })
	c.clean = cached
	clear(c.written)
	if fails {
		return syscall.EIO
	}
	return nil
}

func (p *pageCache) readStored(f *os.File, b []byte, off int64) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	copy(b, p.file(f).stored[off:])
	return nil
}

func (p *pageCache) content(f *os.File) []byte {
	info, err := f.Stat()
	if !assert.NoError(p.t, err) {
		return nil
	}
	b := make([]byte, info.Size())
	_, err = f.ReadAt(b, 0)
	assert.NoError(p.t, err)
	return b
}

// writeBack returns the disk with those dirty pages that reach it.
func (c *cachedFile) writeBack(cached []byte, reaches func() bool) []byte {
	stored := grown(slices.Clone(c.stored), int64(len(cached)))
	c.clean = grown(c.clean, int64(len(cached)))
	for at := 0; at < len(cached); at += cachePage {
		page := cached[at:min(at+cachePage, len(cached))]
		if (c.written[at] || !bytes.HasPrefix(c.clean[at:], page)) && reaches() {
			copy(stored[at:], page)
		}
	}
	return stored
}

// cutPower returns what is on the disk if those dirty pages reach it. The caller holds mu.
func (p *pageCache) cutPower(reaches func() bool) diskImage {
	image := func(path string) []byte {
		f, err := os.Open(path)
		if err != nil {
			assert.ErrorIs(p.t, err, os.ErrNotExist)
			return nil
		}
		defer func() { assert.NoError(p.t, f.Close()) }()
		return p.file(f).writeBack(p.content(f), reaches)
	}
	return diskImage{file: image(p.path), log: image(p.path + wal.Suffix)}
}
