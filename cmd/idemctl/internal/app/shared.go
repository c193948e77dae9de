package app

import (
	"context"
	"errors"
	"io/fs"
	"iter"
	"os"
	"sync"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/housekeeping"
)

// SharedStore is for commands that last. It works through the service that has the file open, or on the file, which it
// holds for single calls only. The service may come and go meanwhile.
type SharedStore struct {
	App      *App
	Path     string
	ReadOnly bool // the file without a service

	keepOpen bool // App.CloseShared closes it

	mu      sync.Mutex
	service *admin.Client        // nil until there was one
	gone    bool                 // it is not there any more
	file    *idem.TransientStore // nil until it was needed
	server  *serverStore         // if set, service and file are not used
	secret  []byte
}

// OpenShared opens the store at path, and creates it if there is none.
func (a *App) OpenShared(ctx context.Context, path string) (*SharedStore, error) {
	if a.OnServer() {
		if _, err := a.OpenServer(ctx, ServerConfig{Create: true}); err != nil {
			return nil, err
		}
	}
	s := &SharedStore{App: a, Path: path, keepOpen: true}
	a.shared = append(a.shared, s)
	_, err := s.Open(ctx)
	return s, err
}

// CloseShared closes what OpenShared and OpenServer have opened. A failure loses no record, so it does not change the exit code.
func (a *App) CloseShared() {
	for _, s := range a.shared {
		if s.file == nil {
			continue
		}
		fileCalls.RLock()
		err := s.file.Close()
		fileCalls.RUnlock()
		if err != nil {
			a.Warn("close %s: %v", s.Path, err)
		}
		s.WarnUnresolved()
	}
	a.shared = nil
	if a.server != nil {
		a.server.disconnect()
	}
}

// ForGuard returns the store on which to run work. A guard needs a server's own store to learn that it has lost its keys.
func (s *SharedStore) ForGuard() idem.Store {
	if s.server != nil {
		return s.server.Server
	}
	return s
}

// Open returns what to work on now.
func (s *SharedStore) Open(ctx context.Context) (idem.Store, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.server != nil {
		return s.server, nil
	}
	if s.service != nil && !s.gone {
		return s.service, nil
	}
	if s.file != nil {
		if _, err := os.Lstat(s.Path + admin.SocketSuffix); errors.Is(err, fs.ErrNotExist) { // far cheaper than dialling
			return s.file, nil
		}
	}
	if s.App.OnServer() {
		server, err := s.App.OpenServer(ctx, ServerConfig{})
		if err != nil {
			return nil, err
		}
		s.server, s.secret = s.App.server, server.Secret()
		return s.server, nil
	}
	service, err := s.App.dial(ctx, s.Path)
	if err == nil {
		s.service, s.gone, s.secret = service, false, service.Secret()
		return service, nil
	}
	if !errors.Is(err, admin.ErrUnreachable) {
		return nil, err
	}
	if s.file == nil {
		c := s.App.BoltConfig()
		c.ReadOnly, c.KeepOpen = s.ReadOnly, s.keepOpen || s.ReadOnly // a reader leaves nothing behind
		fileCalls.RLock()
		file, err := idem.OpenTransient(ctx, s.Path, c)
		fileCalls.RUnlock()
		if err != nil {
			return nil, err
		}
		s.file, s.secret = file, file.Secret()
	}
	return s.file, nil
}

// leave has the next call look for a service again.
func (s *SharedStore) leave() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.gone = true
}

// use makes one call. It makes it again if a service has taken the file away before, and one that only reads if the service has
// gone in the middle of it. The outcome of others is open then, which is for the caller to deal with.
func use[T any](ctx context.Context, s *SharedStore, reads bool, call func(idem.Store) (T, error)) (T, error) {
	for again := false; ; again = true {
		store, err := s.Open(ctx)
		if err != nil {
			return *new(T), err
		}
		if !reads && servicePostpones(ctx, store) {
			return *new(T), housekeeping.ErrPostponed
		}
		v, err := unsuspended(store, call)
		gone := errors.Is(err, admin.ErrUnreachable)
		if gone {
			s.leave()
		}
		if again || !errors.Is(err, idem.ErrLocked) && !(reads && gone) {
			return v, err
		}
	}
}

// servicePostpones reports whether the writes of ctx are housekeeping that would convert a service's file. The mark of a context does
// not reach the service.
func servicePostpones(ctx context.Context, store idem.Store) bool {
	service, ok := store.(*admin.Client)
	if !ok || !housekeeping.Marked(ctx) {
		return false
	}
	info, err := service.Info(ctx)
	return err == nil && engine.IsEarlierFormat(info.Format)
}

// Create implements idem.Store.
func (s *SharedStore) Create(ctx context.Context, rec idem.Record) (idem.Record, error) {
	return use(ctx, s, false, func(now idem.Store) (idem.Record, error) { return now.Create(ctx, rec) })
}

// Swap implements idem.Store.
func (s *SharedStore) Swap(ctx context.Context, version uint64, rec idem.Record) (idem.Record, error) {
	return use(ctx, s, false, func(now idem.Store) (idem.Record, error) { return now.Swap(ctx, version, rec) })
}

// Delete implements idem.Store.
func (s *SharedStore) Delete(ctx context.Context, key idem.Key, version uint64) error {
	_, err := use(ctx, s, false, func(now idem.Store) (struct{}, error) { return struct{}{}, now.Delete(ctx, key, version) })
	return err
}

// Get implements idem.Store.
func (s *SharedStore) Get(ctx context.Context, key idem.Key) (idem.Record, error) {
	return use(ctx, s, true, func(now idem.Store) (idem.Record, error) { return now.Get(ctx, key) })
}

// Scan implements idem.Store. If a service goes in the middle of it, it goes on with what is there then.
func (s *SharedStore) Scan(ctx context.Context, q idem.Query) iter.Seq2[idem.Record, error] {
	return func(yield func(idem.Record, error) bool) {
		for again := false; ; again = true {
			now, err := s.Open(ctx)
			if err != nil {
				yield(idem.Record{}, err)
				return
			}
			gone := false
			for rec, err := range unsuspendedScan(now.Scan(ctx, q)) {
				if gone = errors.Is(err, admin.ErrUnreachable) && !again; gone {
					break
				}
				if !yield(rec, err) {
					return
				}
				if err == nil { // else its key may be none to go on from
					q.After = rec.Key.String()
				}
			}
			if !gone {
				return
			}
			s.leave()
		}
	}
}

// Expire implements idem.Store.
func (s *SharedStore) Expire(ctx context.Context, limit int) (int, error) {
	return use(ctx, s, false, func(now idem.Store) (int, error) { return now.Expire(ctx, limit) })
}

// IsBusy reports whether processes share a journal, which Use would flush. They remove expired records as they write.
func (s *SharedStore) IsBusy() bool { return engine.HasSharedLog(s.Path) }

// Use runs fn, with the file held if it works on that.
func (s *SharedStore) Use(ctx context.Context, fn func(Store) error) error {
	return s.with(ctx, false, fn)
}

// Read is Use for what may run twice, since it changes nothing.
func (s *SharedStore) Read(ctx context.Context, fn func(Store) error) error {
	return s.with(ctx, true, fn)
}

func (s *SharedStore) with(ctx context.Context, reads bool, fn func(Store) error) error {
	_, err := use(ctx, s, reads, func(now idem.Store) (struct{}, error) {
		switch remote := now.(type) {
		case *admin.Client:
			return struct{}{}, fn(remote)
		case *serverStore:
			return struct{}{}, fn(remote)
		}
		return struct{}{}, s.file.Use(ctx, func(file *idem.BoltStore) error { return fn(file) })
	})
	return err
}

// WarnUnresolved prints the interrupted keys that this process found expired in the file. A service logs its own.
func (s *SharedStore) WarnUnresolved() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.file != nil {
		s.App.warnUnresolved(s.file)
	}
}

func (a *App) warnUnresolved(store idem.ExpiryReporter) {
	for _, rec := range store.TakeUnresolved() {
		a.Note("idemctl: interrupted key %q expired unresolved: check for a missing or duplicate effect", rec.Key.String())
	}
}

// RecordEvent implements idem.EventRecorder.
func (s *SharedStore) RecordEvent(e idem.Event) { s.judge().RecordEvent(e) }

// judge is what tells of owners and leases now.
func (s *SharedStore) judge() interface {
	idem.Liveness
	idem.Clock
	idem.EventRecorder
} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.server != nil {
		return s.server
	}
	if s.service != nil && (!s.gone || s.file == nil) {
		return s.service
	}
	return s.file
}

// Owner implements idem.Liveness: it is this process, whatever it works through.
func (s *SharedStore) Owner() string { return s.judge().Owner() }

// Alive implements idem.Liveness.
func (s *SharedStore) Alive(owner string) bool { return s.judge().Alive(owner) }

// Now implements idem.Clock.
func (s *SharedStore) Now() time.Time { return s.judge().Now() }

// LeaseRuns implements idem.LeaseJudge.
func (s *SharedStore) LeaseRuns(rec idem.Record) bool {
	now := s.judge()
	if j, ok := now.(idem.LeaseJudge); ok {
		return j.LeaseRuns(rec)
	}
	return now.Now().Before(rec.LeaseUntil)
}

// Secret implements idem.SecretKeeper.
func (s *SharedStore) Secret() []byte { return s.secret }
