package app

import (
	"context"
	"errors"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/platform/disk"
)

// DialService connects to the service that has the store open. Without one there is nothing to see for commands that show
// what happens now: the error says why nobody answers, and ends with ExitLocked.
func (a *App) DialService(ctx context.Context) (*admin.Client, error) {
	if a.OnServer() {
		if _, err := a.serverURL(ExitFailure); err != nil {
			return nil, err
		}
		return nil, Fail(ExitUsage, "--addr with the admin API of a service, or "+a.Hint("ls --state processing"), "this command watches a running service, not a database server")
	}
	// The file is opened only to learn who holds it. A job holds it for single calls.
	h, err := a.Open(ctx, Read|Locked, func(c *idem.BoltConfig) { c.LockTimeout = 100 * time.Millisecond })
	if err != nil {
		return nil, err
	}
	s, err := h.hold(ctx)
	if service, ok := s.(*admin.Client); ok {
		return service, nil
	}
	var locked *idem.LockedError
	switch {
	case errors.As(err, &locked):
		return nil, a.unwatchable(locked)
	case err != nil:
		return nil, err
	}
	return nil, errors.Join(Fail(ExitLocked, a.Hint("report"), "no service has %s open: this command requires a running service", h.Path), s.Close())
}

// unwatchable explains why the holder of the file does not answer.
func (a *App) unwatchable(locked *idem.LockedError) error {
	if socketIsDenied(locked.Path) {
		return Fail(ExitLocked, asServiceUser, "%w, whose admin socket this user may not open", locked)
	}
	if locked.Command == "idemctl" || engine.HasSharedLog(locked.Path) {
		return Fail(ExitLocked, a.Hint("ls --state processing"),
			"%s is in use by a job such as idemctl each: this command requires a running service", locked.Path)
	}
	try := "open the store with admin.Socket in that service, see docs/admin-api.md. " + checkSocketRoom
	if socketLacksSpace(locked.Path) {
		try = freeSpaceForSocket
	}
	return Fail(ExitLocked, try, "%w, which has no admin socket", locked)
}

// Advice for a service that has no socket.
const (
	freeSpaceForSocket = "free some disk space: a service cannot create its admin socket on a full disk"
	checkSocketRoom    = "If it already does, check its disk quota and free inodes"
)

// socketLacksSpace reports whether a store's volume may be too full for a new socket. XFS and btrfs
// reject new files while they still report some free space.
func socketLacksSpace(path string) bool {
	const margin = 2 << 20
	total, free := disk.Capacity(path)
	return total > 0 && free < margin
}

// ServiceError is the error of a call to a service that was there.
func ServiceError(ctx context.Context, err error) error {
	stopped := Interrupted(ctx)
	switch {
	case err == nil:
		return nil
	case stopped != nil: // there is no other way to end what would go on for ever
		return Silent(stopped.Code())
	case errors.Is(err, admin.ErrUnreachable), errors.Is(err, idem.ErrClosed):
		return Fail(ExitLocked, "", "the service has ended")
	}
	return err
}
