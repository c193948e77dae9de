package inspect

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/internal/inspect/summary"
	"github.com/idembolt/idem/internal/stores/capability"
)

// pageStore is an app.Handle with what the page of ui shows beside records.
type pageStore struct {
	*app.Handle             // reads, and never waits for a service's lock
	writer      *app.Handle // see change; the same handle unless writes are allowed
	onServer    bool
	remote      bool
	invocation  string
	restart     string
}

// openPageStore fails unless the store can be read now.
func openPageStore(ctx context.Context, a *app.App, writes bool) (s pageStore, err error) {
	if s.Handle, err = a.Open(ctx, app.Read); err != nil {
		return s, err
	}
	if s.invocation, err = invocation(a, s.Path); err != nil {
		return s, err
	}
	s.writer, s.onServer, s.remote = s.Handle, a.OnServer(), a.FileOnly() != nil
	if err := s.Read(ctx, func(app.Store) error { return nil }); err != nil || !writes {
		return s, err
	}
	s.writer, err = a.Open(ctx, app.Write) // it does not open the file, which a service may hold now
	return s, err
}

// invocation returns the beginning of a command for the store that app.DBPath has named. The command
// is pasted into another shell, so it must depend on neither the directory nor the environment.
func invocation(a *app.App, store string) (_ string, err error) {
	other := app.App{Connect: a.Connect}
	switch {
	case a.OnServer():
		other.Flags.DB = store
	case a.FileOnly() == nil:
		other.Flags.DB, err = filepath.Abs(store)
	default:
		other.Flags.Addr = store
		if file := cmp.Or(a.Flags.TokenFile, a.Getenv("IDEM_TOKEN_FILE")); file != "" {
			other.Flags.TokenFile, err = filepath.Abs(file)
		}
	}
	return strings.TrimSuffix(other.Hint(""), " "), err
}

// Invocation returns the program and the flags with which the web UI begins a printed command.
func (s pageStore) Invocation() string { return s.invocation }

// IsRemote reports whether the store may be on another machine.
func (s pageStore) IsRemote() bool { return s.remote }

// Restart returns the arguments that start this web UI with --allow-writes.
func (s pageStore) Restart() string { return s.restart }

// Unwritable reports whether a service without a reachable socket holds the file.
func (s pageStore) Unwritable(ctx context.Context) bool {
	held, err := look(ctx, s, func(now app.Store) (bool, error) { return app.IsHeldByService(now, s.Path), nil })
	return held && err == nil
}

// change reaches the store anew for each change, because a service may have stopped since the last
// one, and a write that finds it gone is not repeated.
func (s pageStore) change(ctx context.Context, write func(app.Store) error) error {
	h := s.writer.WithLockTimeout(s.writer.Config.LockTimeout)
	defer h.Close()
	return h.Use(ctx, write)
}

// Create implements idem.Store.
func (s pageStore) Create(ctx context.Context, rec idem.Record) (stored idem.Record, err error) {
	err = s.change(ctx, func(now app.Store) (err error) { stored, err = now.Create(ctx, rec); return err })
	return stored, err
}

// Swap implements idem.Store.
func (s pageStore) Swap(ctx context.Context, version uint64, rec idem.Record) (stored idem.Record, err error) {
	err = s.change(ctx, func(now app.Store) (err error) { stored, err = now.Swap(ctx, version, rec); return err })
	return stored, err
}

// Delete implements idem.Store.
func (s pageStore) Delete(ctx context.Context, key idem.Key, version uint64) error {
	return s.change(ctx, func(now app.Store) error { return now.Delete(ctx, key, version) })
}

func look[T any](ctx context.Context, s pageStore, read func(app.Store) (T, error)) (found T, err error) {
	err = s.Read(ctx, func(now app.Store) (err error) { found, err = read(now); return err })
	return found, err
}

// Info describes the file.
func (s pageStore) Info(ctx context.Context) (idem.BoltInfo, error) {
	return look(ctx, s, func(now app.Store) (idem.BoltInfo, error) { return now.Info(ctx) })
}

// BriefInfo is Info for capability.BriefInfo.
func (s pageStore) BriefInfo(ctx context.Context) (idem.BoltInfo, error) {
	return look(ctx, s, func(now app.Store) (idem.BoltInfo, error) { return capability.BriefInfo(ctx, now) })
}

// History returns what happened in the last days.
func (s pageStore) History(ctx context.Context) ([]idem.HourCounts, error) {
	return look(ctx, s, func(now app.Store) ([]idem.HourCounts, error) { return now.History(ctx) })
}

// Search has the service search, or reads the file.
func (s pageStore) Search(ctx context.Context, q idem.Query, m *selector.Matcher, limit int) (selector.Part, error) {
	return look(ctx, s, func(now app.Store) (selector.Part, error) {
		return admin.Internal.Searcher(now).Search(ctx, q, m, limit)
	})
}

// Summarize has the service count, or reads the file.
func (s pageStore) Summarize(ctx context.Context, sum *summary.Summary) error {
	return s.Read(ctx, func(now app.Store) error { return admin.Internal.Searcher(now).Summarize(ctx, sum) })
}

// Turn keeps the file open for several calls, and then lets other processes have it.
func (s pageStore) Turn(ctx context.Context, calls func(idem.Store) error) error {
	defer retry.Sleep(ctx, app.YieldTime)
	return s.change(ctx, func(now app.Store) error { return calls(now) })
}

// Discard removes a record that cannot be read.
func (s pageStore) Discard(ctx context.Context, key idem.Key) error {
	return s.change(ctx, func(now app.Store) error { return now.Discard(ctx, key) })
}

// OutboxStats implements admin.Outboxes.
func (s pageStore) OutboxStats(ctx context.Context, buckets ...string) ([]admin.OutboxStats, error) {
	return look(ctx, s, func(now app.Store) ([]admin.OutboxStats, error) {
		return app.Outboxes(now).OutboxStats(ctx, buckets...)
	})
}

// OutboxEvents implements admin.Outboxes.
func (s pageStore) OutboxEvents(ctx context.Context, q admin.OutboxQuery) (admin.OutboxPage, error) {
	return look(ctx, s, func(now app.Store) (admin.OutboxPage, error) { return app.Outboxes(now).OutboxEvents(ctx, q) })
}

// RetryEvent implements admin.Outboxes.
func (s pageStore) RetryEvent(ctx context.Context, bucket, id string) error {
	return s.change(ctx, func(now app.Store) error { return app.Outboxes(now).RetryEvent(ctx, bucket, id) })
}

// DropEvent implements admin.Outboxes.
func (s pageStore) DropEvent(ctx context.Context, bucket, id string) error {
	return s.change(ctx, func(now app.Store) error { return app.Outboxes(now).DropEvent(ctx, bucket, id) })
}

// DropWaitingEvent implements admin.Outboxes.
func (s pageStore) DropWaitingEvent(ctx context.Context, bucket, id string, number uint64) error {
	return s.change(ctx, func(now app.Store) error { return app.Outboxes(now).DropWaitingEvent(ctx, bucket, id, number) })
}

var (
	errNoService = errors.New("no service has the file open")
	errNoSocket  = errors.New("the process that has the file open has no admin socket that this user can reach: see docs/admin-api.md")
	errNoEvents  = errors.New("a database server sends no events: use --addr with the admin API of a service")
)

// EventSource returns the service that answers now, or why none does.
func (s pageStore) EventSource(ctx context.Context) (service *admin.Client, err error) {
	if s.onServer {
		return nil, errNoEvents
	}
	err = s.Read(ctx, func(now app.Store) (err error) {
		service, _ = now.(*admin.Client)
		switch {
		case service != nil:
			_, err = service.Info(ctx) // if it has stopped, Read continues on the file
			return err
		case app.IsHeld(now):
			return errNoSocket
		}
		return errNoService
	})
	if errors.Is(err, idem.ErrLocked) {
		err = errNoSocket
	}
	return service, err
}
