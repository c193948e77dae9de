package idem

import (
	"context"
	"errors"
	"io"
)

// Open opens the bbolt file at path, creating it if there is none, and returns a
// guard on it with a janitor running. Close stops both. The file is held locked
// until then: pass admin.Socket to let idemctl reach the running service.
//
// Errors are those of OpenBoltStore and New.
func Open(path string, opts ...Option) (*Guard, error) {
	s, err := newSettings(opts)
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

// Start is Open for a store that is there already, such as one of idempg: it returns a guard on it with a janitor
// running. Close stops both, and closes the store if that has a method Close. If Start fails the store stays open.
func Start(store Store, opts ...Option) (*Guard, error) {
	s, err := newSettings(opts)
	if err != nil {
		return nil, err
	}
	s.bolt = BoltConfig{}
	return start(store, s)
}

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
// records may stay in the journal beside the file until the next program writes. See TransientStore.
//
// It takes the options of Open. admin.Socket serves nothing, because idemctl opens a shared file itself. Transactions need
// Open. docs/concepts.md lists the other differences.
func OpenShared(path string, opts ...Option) (*Guard, error) {
	s, err := newSettings(opts)
	if err != nil {
		return nil, err
	}
	s.bolt.KeepOpen = true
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
