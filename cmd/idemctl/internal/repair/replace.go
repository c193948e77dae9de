package repair

import (
	"context"
	"errors"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/platform/disk"
)

// This file has what the commands that replace the store's file share.

// rejectMounted returns an error if the file is a mount point, which no rename can replace.
func rejectMounted(path, command string) error {
	if !disk.IsMountPoint(path) {
		return nil
	}
	return app.Fail(app.ExitFailure, "stop the container, "+command+" the file on the host, and start the container again",
		"%s is mounted as a single file, which cannot be replaced: nothing was changed", path)
}

// whenFree repeats attempt while it finds the store in use, for at most --lock-timeout.
func whenFree(ctx context.Context, a *app.App, path string, attempt func() error) error {
	for began := time.Now(); ; {
		err := attempt()
		switch {
		case !isLocked(err):
			return err
		case !retry.Sleep(ctx, app.YieldTime):
			return context.Cause(ctx)
		case time.Since(began) >= a.Flags.LockTimeout:
			return app.Fail(app.ExitLocked, app.HolderHint(path, "stop the service"), "%s is in use: nothing was changed", path)
		}
	}
}

func isLocked(err error) bool {
	return errors.Is(err, engine.ErrLocked) || errors.Is(err, idem.ErrLocked)
}
