package corruption_test

import (
	"bytes"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/tests/internal/hook"
)

// badSector starts a page that cannot be read. Writing the page heals it, as a disk remaps the sector.
var badSector = []byte("this sector is unreadable")

// badDisk fails the reads that touch a bad sector.
type badDisk struct{ pagewalk.File }

func (f badDisk) ReadAt(b []byte, offset int64) (int, error) {
	n, err := f.File.ReadAt(b, offset)
	if at := bytes.Index(b[:n], badSector); at >= 0 {
		return at, syscall.EIO
	}
	return n, err
}

// healingDisk is a badDisk that reports writes.
type healingDisk struct {
	badDisk
	written func()
}

func (f healingDisk) WriteAt(b []byte, offset int64) (int, error) {
	defer f.written()
	return f.File.WriteAt(b, offset)
}

// config returns the configuration for the corrupt store. With it, reads of an unreadable page fail, and its memory faults.
func (d corruption) config(t *testing.T) idem.BoltConfig {
	t.Helper()
	if !d.unreadable {
		return config()
	}
	var (
		mu   sync.Mutex
		disk badDisk
		page uintptr
		raw  *bolt.DB
	)
	update := func() {
		mu.Lock()
		defer mu.Unlock()
		if page != 0 {
			_, err := disk.ReadAt(make([]byte, len(badSector)), int64(d.offset))
			assert.NoError(t, setReadable(page, err == nil))
		}
	}
	locate := func() { // a visitor's commit may move the map
		mu.Lock()
		page = raw.Info().Data + uintptr(d.offset)
		mu.Unlock()
		update()
	}
	return hook.With(config(), engine.Hooks{
		Pages: func(f pagewalk.File) pagewalk.File {
			mu.Lock()
			defer mu.Unlock()
			disk = badDisk{f}
			return healingDisk{disk, update}
		},
		Tap:    func(db *bolt.DB, _ *wal.Config) { raw = db; locate() },
		Commit: func(commit func() error) error { defer locate(); return commit() },
	})
}
