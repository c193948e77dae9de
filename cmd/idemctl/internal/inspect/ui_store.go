package inspect

import (
	"context"
	"errors"
	"iter"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/internal/inspect/summary"
)

// pageStore is an app.Handle with what the page of ui shows beside records.
type pageStore struct{ *app.Handle }

// openPageStore fails unless the store can be reached now.
func openPageStore(ctx context.Context, a *app.App, writes bool) (pageStore, error) {
	if writes {
		h, err := a.Open(ctx, app.Write|app.Transient)
		return pageStore{h}, err
	}
	h, err := a.Open(ctx, app.Read)
	if err == nil {
		err = h.Read(ctx, func(app.Store) error { return nil })
	}
	return pageStore{h}, err
}

func look[T any](ctx context.Context, s pageStore, read func(app.Store) (T, error)) (found T, err error) {
	err = s.Read(ctx, func(now app.Store) (err error) { found, err = read(now); return err })
	return found, err
}

// Info describes the file.
func (s pageStore) Info(ctx context.Context) (idem.BoltInfo, error) {
	return look(ctx, s, func(now app.Store) (idem.BoltInfo, error) { return now.Info(ctx) })
}

// History returns what happened in the last days.
func (s pageStore) History(ctx context.Context) ([]idem.HourCounts, error) {
	return look(ctx, s, func(now app.Store) ([]idem.HourCounts, error) { return now.History(ctx) })
}

// Search has the service search, or reads the file.
func (s pageStore) Search(ctx context.Context, q idem.Query, f admin.Filter, limit int) (admin.Part, error) {
	return look(ctx, s, func(now app.Store) (admin.Part, error) { return records.Search(ctx, now, q, f, limit) })
}

// Summarize has the service count, or reads the file.
func (s pageStore) Summarize(ctx context.Context, sum *summary.Summary) error {
	return s.Read(ctx, func(now app.Store) error { return records.NewJudge(now).Summarize(ctx, sum) })
}

// Turn keeps the file open for several calls, and then lets other processes have it.
func (s pageStore) Turn(ctx context.Context, calls func(idem.Store) error) error {
	defer app.Sleep(ctx, app.YieldTime)
	return s.Use(ctx, func(now app.Store) error { return calls(now) })
}

// Discard removes a record that cannot be read.
func (s pageStore) Discard(ctx context.Context, key idem.Key) error {
	return s.Use(ctx, func(now app.Store) error { return now.Discard(ctx, key) })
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
	return s.Use(ctx, func(now app.Store) error { return app.Outboxes(now).RetryEvent(ctx, bucket, id) })
}

// DropEvent implements admin.Outboxes.
func (s pageStore) DropEvent(ctx context.Context, bucket, id string) error {
	return s.Use(ctx, func(now app.Store) error { return app.Outboxes(now).DropEvent(ctx, bucket, id) })
}

// DropWaitingEvent implements admin.Outboxes.
func (s pageStore) DropWaitingEvent(ctx context.Context, bucket, id string, number uint64) error {
	return s.Use(ctx, func(now app.Store) error { return app.Outboxes(now).DropWaitingEvent(ctx, bucket, id, number) })
}

// Events yields what happens in the service that has the file open.
func (s pageStore) Events(ctx context.Context) iter.Seq2[admin.Event, error] {
	return func(yield func(admin.Event, error) bool) {
		service, err := s.Service(ctx)
		if service != nil {
			service.Events(ctx)(yield)
			return
		}
		if err == nil {
			err = errors.New("no service has the file open")
		}
		yield(admin.Event{}, err)
	}
}
