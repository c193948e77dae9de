package idem

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/idembolt/idem/internal/engine/clock"
)

// Open opens the bbolt file at path, creating it if there is none, and returns a
// guard on it with a janitor running. Close stops both. The file is held locked
// until then: pass admin.Socket to let idemctl reach the running service.
//
// Errors are those of OpenBoltStore and New. Invalid options create no file. If a companion fails, a new file stays, because
// another process may already use it.
func Open(path string, opts ...Option) (*Guard, error) {
	s, err := fileSettings(opts)
	if err != nil {
		return nil, err
	}
	store, err := OpenBoltStore(context.Background(), path, s.bolt)
	if locked := (*LockedError)(nil); errors.As(err, &locked) {
		locked.shareable = len(s.beside) == 0
	}
	if err != nil {
		return nil, err
	}
	g, err := start(store, s)
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	return g, nil
}

// fileSettings is newSettings with the checks that would otherwise fail only after the file was created.
func fileSettings(opts []Option) (settings, error) {
	s, err := newSettings(opts)
	switch {
	case err != nil:
	case s.secret != nil:
		err = errSecondSecret
	case !s.bolt.ReadOnly: // a reader starts no janitor
		_, err = s.janitor.withDefaults()
	}
	return s, err
}

// Start is Open for a store that is there already, such as one of idempg: it returns a guard on it with a janitor
// running. Close stops both, and closes the store if that has a method Close. If Start fails the store stays open.
//
// It takes the options of Open, except WithBolt.
func Start(store Store, opts ...Option) (*Guard, error) {
	s, err := newSettings(opts)
	if err != nil {
		return nil, err
	}
	if s.bolts > 0 {
		return nil, errStoreIsOpen
	}
	return start(store, s)
}

var errStoreIsOpen = fmt.Errorf("%w: WithBolt cannot configure a store that is already open: "+
	"remove it, and pass the BoltConfig of a file to OpenBoltStore or OpenTransient", ErrInvalidInput)

func start(store Store, s settings) (*Guard, error) {
	g, err := newGuard(store, s)
	if err != nil {
		return nil, err
	}
	if err := g.startAll(s); err != nil {
		return nil, errors.Join(err, g.Close())
	}
	if c, ok := store.(io.Closer); ok {
		g.closers = append(g.closers, c)
	}
	return g, nil
}

// startAll starts what runs beside the guard.
func (g *Guard) startAll(s settings) error {
	if err := g.watchFiles(s.logger); err != nil {
		return err
	}
	var j *Janitor
	if !s.bolt.ReadOnly {
		var err error
		if j, err = startJanitor(g.store, g.reporting(s.janitor), g.sweep); err != nil {
			return err
		}
		g.closers = []io.Closer{j}
	}
	for _, start := range s.beside {
		c, err := start(g)
		if err != nil {
			return err
		}
		g.closers = append([]io.Closer{c}, g.closers...)
	}
	g.janitor = j // only now: a failed start removes nothing
	g.openingRound()
	return nil
}

// reporting has the janitor's rounds also be events of the guard.
func (g *Guard) reporting(config JanitorConfig) JanitorConfig {
	report := config.OnRound
	config.OnRound = func(removed int, err error) {
		g.reportRound(removed, err)
		if report != nil {
			report(removed, err)
		}
	}
	return config
}

func (g *Guard) reportRound(removed int, err error) {
	if removed > 0 {
		g.emit(Event{Kind: EventExpired, Count: removed})
	}
	if err != nil {
		g.emit(Event{Kind: EventStoreError, Err: err})
	}
}

// OpenShared is Open for programs that may run several times at once, such as commands and cron jobs. The file is locked only
// during a read or write, never while a guarded function runs. Close the guard before exiting; otherwise the newest
// records may stay in the journal beside the file until the next program writes, and the latest counts of calls are lost.
// See TransientStore.
//
// Do and Func remember a key for at least 400 days after the last call that named it, unless the
// guard or the call chooses a retention, which a preset does not: see Policy.Retention. Pass
// WithRetention if work must run again after some time, or if the disk is small. Transactions, and
// calls that set another kind with WithKind, as the adapters do, keep their own defaults.
//
// It takes the options of Open. admin.Socket serves nothing, because idemctl opens a shared file itself. Transactions need
// Open. docs/concepts.md lists the other differences.
func OpenShared(path string, opts ...Option) (*Guard, error) {
	s, err := fileSettings(opts)
	if err != nil {
		return nil, err
	}
	s.bolt.KeepOpen, s.shared = true, true
	store, err := OpenTransient(context.Background(), path, s.bolt)
	if err != nil {
		return nil, err
	}
	g, err := start(store, s)
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	return g, nil
}

// watchFiles logs the warnings about the guard's files, and has the janitor's rounds report later ones. Without a logger it does
// not touch a shared file.
func (g *Guard) watchFiles(logger *slog.Logger) error {
	for _, file := range storesOf[*BoltStore](g.store) {
		if logger != nil {
			w := &fileWatch{logger: logger, read: func(_ context.Context, fn func(*BoltStore) error) error { return fn(file) }}
			if err := w.look(context.Background()); err != nil {
				return err
			}
			g.Sweep("warnings "+file.path, w.look)
		}
		journal := journalWatch{store: file}
		_ = journal.look(context.Background()) // a warning of Info, so it is logged by now
		g.Sweep("journal "+file.path, journal.look)
	}
	if logger == nil {
		return nil
	}
	for _, file := range storesOf[*TransientStore](g.store) {
		w := &fileWatch{logger: logger, read: file.read}
		look := func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, closingWait)
			defer cancel()
			_ = w.look(ctx) // a busy file is left to the next round, and calls report other failures
			return nil
		}
		_ = look(context.Background())
		g.Sweep("warnings "+file.path, look)
	}
	return nil
}

// fileWatch logs all warnings about a file once, and after that each change of its lost ranges and each step of the wall clock.
type fileWatch struct {
	logger *slog.Logger
	read   func(context.Context, func(*BoltStore) error) error // may call its function twice
	logged fileState
}

type fileState struct {
	path   string // "" before the first look
	loss   string
	offset time.Duration // of the wall clock
}

func (w *fileWatch) look(ctx context.Context) error {
	var now fileState
	var info BoltInfo
	first := w.logged.path == ""
	err := w.read(ctx, func(s *BoltStore) (err error) {
		now = fileState{s.path, s.db.Reader().LossWarning(), s.db.Clock().Observe()}
		if first {
			info, err = Internal.BriefInfo(ctx, s)
		}
		return err
	})
	if err != nil {
		return err
	}
	warnings := info.Warnings
	if !first {
		warnings = now.changesSince(w.logged)
	}
	w.logged = now
	for _, warning := range warnings {
		if warning != "" {
			w.logger.WarnContext(ctx, "idem", slog.String("path", now.path), slog.String("warning", warning))
		}
	}
	return nil
}

// changesSince returns a warning for each change, or "" if the change is a repair. It resets an offset that has barely moved, so
// that a slow drift adds up.
func (s *fileState) changesSince(logged fileState) (warnings []string) {
	if s.loss != logged.loss {
		warnings = append(warnings, s.loss)
	}
	if (s.offset - logged.offset).Abs() <= clock.Tolerance {
		s.offset = logged.offset
		return warnings
	}
	return append(warnings, clockWarning(s.offset))
}
