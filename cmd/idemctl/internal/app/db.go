package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/platform/disk"
	"github.com/idembolt/idem/internal/stores/bulk"
)

// DBPath is the path of the store: --db, else $IDEM_DB, else the user's own one. It is
// the address of the service if one was named instead. named says that it was chosen, not
// just the default. For a database server it is the URL without passwords. The path of a file is
// safe for package filepath: see disk.ResolveStorePath.
func (a *App) DBPath() (path string, named bool, err error) {
	if addr := a.addr(); addr != "" {
		return addr, true, nil
	}
	if a.OnServer() {
		path, err = a.serverName(ExitFailure)
		return path, true, err
	}
	path = a.namedDB()
	if named = path != ""; !named {
		if path, err = idem.Internal.StorePath("idem", a.Getenv); err != nil {
			return "", false, Fail(ExitUsage, "--db PATH", "no store specified, and no home directory for the default store")
		}
	}
	if path, err = disk.ResolveStorePath(path); err != nil {
		return "", named, Usage("%w", err)
	}
	if !named {
		path = filepath.Clean(path)
	}
	return path, named, nil
}

// WritePath returns the path of a store that the command may create. It makes the
// directory of the default one. code is the exit code if there is no directory to
// create it in.
func (a *App) WritePath(code int) (string, error) {
	if a.OnServer() {
		return a.serverName(code)
	}
	path, named, err := a.DBPath()
	if err != nil {
		return path, err
	}
	if a.addr() != "" {
		return path, nil
	}
	if named {
		return path, cmp.Or(rejectJournalName(path, code), missingDir(path, code))
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return "", fmt.Errorf("create the directory of the default store: %w", err)
	}
	return path, nil
}

// BoltConfig is how every command opens the file.
func (a *App) BoltConfig() idem.BoltConfig {
	c := idem.BoltConfig{LockTimeout: a.Flags.LockTimeout, CacheBytes: -1}
	if c.LockTimeout == 0 {
		c.LockTimeout = -1 // once; its own 0 is a default
	}
	if a.AdjustBolt != nil {
		a.AdjustBolt(&c)
	}
	return c
}

// Store is what the commands work on: the open file, the store of a running service, or a database server.
type Store interface {
	idem.Store
	idem.Liveness
	idem.Clock
	idem.SecretKeeper
	Info(ctx context.Context) (idem.BoltInfo, error)
	History(ctx context.Context) ([]idem.HourCounts, error)
	Check(ctx context.Context) (idem.CheckReport, error)
	Discard(ctx context.Context, key idem.Key) error
	Snapshot(ctx context.Context) (*idem.Snapshot, error)
	SkipVersions(ctx context.Context, above uint64) error
	Compact(ctx context.Context, progress func(done, all int64)) (idem.Compacted, error)
	Close() error
}

// Outboxes returns the outboxes of a store that a command works on.
func Outboxes(s Store) admin.Outboxes {
	o, ok := admin.Internal.OutboxesOf(s)
	if !ok {
		return noOutboxes{}
	}
	return o
}

// ExistingPath returns the path of the store, or an error if there is nothing.
func (a *App) ExistingPath() (path string, named bool, err error) {
	path, named, err = a.DBPath()
	if err != nil || a.addr() != "" || a.OnServer() {
		return path, named, err
	}
	if err := rejectJournalName(path, ExitFailure); err != nil {
		return path, named, err
	}
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return path, named, missingStore(path, named)
	}
	return path, named, nil
}

// missingDir is the error for a store in a directory that does not exist, else
// nil. A directory that was named is not made: the name may be wrong.
func missingDir(path string, code int) error {
	dir := filepath.Dir(path)
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if strings.HasPrefix(dir, "-") {
		dir = "./" + dir
	}
	return Fail(code, "mkdir -p "+render.ShellQuote(dir), "no store at %s: there is no directory %s: create it first", path, dir)
}

// noStoreError is ErrNoStore with a message about a file.
type noStoreError string

func (e noStoreError) Error() string { return string(e) }
func (noStoreError) Unwrap() error   { return ErrNoStore }

func missingStore(path string, named bool) error {
	why, try := ": there is no such file", ""
	if !named {
		why, try = " yet: the first idemctl run creates it", "idemctl --db PATH, or set IDEM_DB"
	} else if _, err := os.Stat(filepath.Dir(path)); errors.Is(err, fs.ErrNotExist) {
		why = ": there is no directory " + filepath.Dir(path)
	}
	return Fail(ExitFailure, try, "%w", noStoreError("no store at "+path+why))
}

// Turns runs work on the open store until it says that there is no more. It leaves the file to others now and then.
func (a *App) Turns(ctx context.Context, work func(Store) (more bool, err error)) error {
	return bulk.TakeTurns(ctx, func(ctx context.Context, fn func(Store) error) error { return a.Use(ctx, Write, fn) }, work)
}

// Turns is App.Turns on an open handle.
func (h *Handle) Turns(ctx context.Context, work func(Store) (more bool, err error)) error {
	return bulk.TakeTurns(ctx, h.Use, work)
}

const (
	// YieldTime is how long the file is left to others between two openings.
	YieldTime = bulk.YieldTime
	// PageTime is how long the file is held to read at a stretch.
	PageTime = 200 * time.Millisecond
	// HoldTime is how long the file is held to write at a stretch.
	HoldTime = bulk.HoldTime
)
