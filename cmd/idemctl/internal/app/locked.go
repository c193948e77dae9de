package app

import (
	"fmt"
	"os"
	"runtime"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/platform/waitline"
)

// LockedHint says what to do about a file that is held.
func LockedHint(e *idem.LockedError) string {
	if socketIsDenied(e.Path) {
		return asServiceUser + ": this user may not open " + e.Path + admin.SocketSuffix
	}
	stop := "stop the process that holds it"
	if e.PID != 0 {
		stop = fmt.Sprintf("stop process %d", e.PID)
	}
	if socketLacksSpace(e.Path) {
		return HolderHint(e.Path, stop+", or "+freeSpaceForSocket)
	}
	return HolderHint(e.Path, stop+", or have it pass admin.Socket(admin.Config{}) to idem.Open. "+checkSocketRoom)
}

// HolderHint returns ifService if a service holds the file, because that keeps the lock. Any other
// holder ends by itself, and must not be stopped.
func HolderHint(path, ifService string) string {
	switch {
	case runtime.GOOS != "linux": // only there does a service announce itself
		return ifService + "; if it is not a service, wait for it with --lock-timeout"
	case isHeldByService(path):
		return ifService
	}
	return "again later, because a backup or a check may hold the file. To wait for it, see --lock-timeout in idemctl help stores"
}

// IsHeldByService reports whether s is the file at path, read without the lock that a service keeps.
// Outside Linux, any holder but a job counts as a service.
func IsHeldByService(s idem.Store, path string) bool {
	return IsHeld(s) && !engine.HasSharedLog(path) && (runtime.GOOS != "linux" || isHeldByService(path))
}

func isHeldByService(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }() // nothing was written
	return waitline.Resident(f) != 0
}
