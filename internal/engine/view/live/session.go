package live

import (
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/platform/waitline"
)

// Supported is false on Windows, where a reader would keep the holder from removing its journal.
const Supported = runtime.GOOS != "windows"

// briefHolder is how long a job may hold the file for one call.
const briefHolder = 250 * time.Millisecond

// Session links the openings of one store by one command, so that it waits for the holder and reads the whole journal only once. It
// needs no Close. The zero value is ready for use, and safe for concurrent use.
type Session struct {
	held    atomic.Bool             // the last opening did not get the lock
	journal atomic.Pointer[journal] // nil while an opening uses it
	gone    sync.Map                // owners that are known to be earlier holders
}

// LockTimeout shortens the wait for the lock. A service is not waited for. Jobs are, because each holds the file only briefly.
func (s *Session) LockTimeout(path string, timeout time.Duration) time.Duration {
	if s.held.Swap(false) || hasService(path) {
		return -1
	}
	return min(timeout, briefHolder)
}

// hasService reports whether there is evidence of a service: its announcement, or a journal that is not shared.
func hasService(path string) bool {
	if stat, err := os.Lstat(path); err != nil || !stat.Mode().IsRegular() { // opening a pipe would block
		return false
	}
	if journalPath, exists := wal.Find(path); exists {
		return !wal.IsShared(journalPath)
	}
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	return waitline.Resident(f) != 0
}
