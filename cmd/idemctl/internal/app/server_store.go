package app

import (
	"context"
	"errors"
	"fmt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/stores/capability"
)

// serverStore adapts a Server to Store.
type serverStore struct {
	Server
	name       string
	disconnect func()
	expiry     serverExpiry
}

func needsFile() error {
	return Fail(ExitUsage, "the database server's tools, or --db PATH", "%w: this needs a file store, not PostgreSQL or Redis", errors.ErrUnsupported)
}

// Unwrap exposes the server's optional interfaces.
func (s *serverStore) Unwrap() []idem.Store { return []idem.Store{s.Server} }

// Info has no ID, like that of a service without a file.
func (s *serverStore) Info(ctx context.Context) (idem.BoltInfo, error) {
	info := idem.BoltInfo{Path: s.name, Now: s.Now(), Warnings: []string{}}
	capability.DescribeServer(ctx, s.Server, &info)
	return info, nil
}

// Close keeps the connection for the command's next step.
func (*serverStore) Close() error { return nil }

// RecordEvent does nothing: servers keep no history.
func (*serverStore) RecordEvent(idem.Event) {}

// History is unsupported.
func (*serverStore) History(context.Context) ([]idem.HourCounts, error) { return nil, needsFile() }

// Check is unsupported.
func (*serverStore) Check(context.Context) (idem.CheckReport, error) {
	return idem.CheckReport{}, needsFile()
}

// Discard is unsupported.
func (*serverStore) Discard(context.Context, idem.Key) error { return needsFile() }

// Snapshot is unsupported.
func (*serverStore) Snapshot(context.Context) (*idem.Snapshot, error) {
	return nil, needsFile()
}

// Compact is unsupported.
func (*serverStore) Compact(context.Context, func(done, all int64)) (idem.Compacted, error) {
	return idem.Compacted{}, needsFile()
}

var errNoOutboxes = fmt.Errorf("%w: a Redis store has no outboxes", errors.ErrUnsupported)

type noOutboxes struct{}

// OutboxStats implements admin.Outboxes.
func (noOutboxes) OutboxStats(context.Context, ...string) ([]admin.OutboxStats, error) {
	return nil, errNoOutboxes
}

// OutboxEvents implements admin.Outboxes.
func (noOutboxes) OutboxEvents(context.Context, admin.OutboxQuery) (admin.OutboxPage, error) {
	return admin.OutboxPage{}, errNoOutboxes
}

// RetryEvent implements admin.Outboxes.
func (noOutboxes) RetryEvent(context.Context, string, string) error { return errNoOutboxes }

// DropEvent implements admin.Outboxes.
func (noOutboxes) DropEvent(context.Context, string, string) error { return errNoOutboxes }

// DropWaitingEvent implements admin.Outboxes.
func (noOutboxes) DropWaitingEvent(context.Context, string, string, uint64) error {
	return errNoOutboxes
}
