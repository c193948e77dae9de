package idem

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/idembolt/idem/internal/convention/keyid"
)

// logEvent writes one event: warnings for what needs a person's eye. The error's
// text quotes keys and is left out where its kind says it all.
func logEvent(l *slog.Logger, e Event) {
	level := slog.LevelDebug
	switch e.Kind {
	case EventMismatch, EventInterrupted, EventLeaseLost, EventStoreError:
		level = slog.LevelWarn
	}
	explained := e.expiredUnresolved() || e.Kind == EventUnprotected && e.Key.Scope == ConsumedBodyScope && e.Err != nil
	if explained {
		level = slog.LevelWarn
	}
	ctx := context.Background()
	if !l.Enabled(ctx, level) {
		return
	}
	attrs := []slog.Attr{slog.String("event", e.Kind.String())}
	add := func(a slog.Attr, given bool) {
		if given {
			attrs = append(attrs, a)
		}
	}
	attrs = append(attrs, slog.Attr{Value: e.Key.LogValue()}) // a group without a name: inlined
	add(slog.Uint64("version", e.Version), e.Version != 0)
	add(slog.Int("attempt", e.Attempt), e.Attempt != 0)
	add(slog.String("trace_id", e.TraceID), e.TraceID != "")
	add(slog.String("record_trace_id", e.RecordTraceID), e.RecordTraceID != "")
	add(slog.Duration("ran", e.Ran), e.Ran != 0)
	add(slog.Duration("waited", e.Waited), e.Waited != 0)
	add(slog.Int("count", e.Count), e.Count != 0)
	add(slog.String("reason", string(e.Reason)), e.Reason != "")
	add(slog.Any("parts", e.Parts), len(e.Parts) > 0)
	if e.Kind == EventStoreError && e.Err != nil || explained {
		attrs = append(attrs, slog.String("error", StoreCause(e.Err).Error()))
	}
	l.LogAttrs(ctx, level, "idem", attrs...)
}

// logLateReplay explains a replay that only the grace period allows.
func logLateReplay(ctx context.Context, l *slog.Logger, rec *Record, now time.Time) {
	l.LogAttrs(ctx, slog.LevelInfo, "idem: replayed a key after its expiry, because it expired while the service was down",
		slog.Attr{Value: rec.Key.LogValue()},
		slog.Duration("expired_for", now.Sub(rec.ExpiresAt)), slog.Duration("grace_left", rec.GraceUntil.Sub(now)))
}

// StoreCause returns, for logs, what the store has said in an error of a call: without the
// key that the guard wrapped around it, and without the function's error. Errors about
// one record quote its key, so of them only the kind is kept.
func StoreCause(err error) error {
	var lost *NotRecordedError
	var failed *storeCallError
	switch {
	case errors.As(err, &lost):
		err = lost.Store
	case errors.As(err, &failed):
		err = failed.err
	}
	if errors.Is(err, ErrPoisoned) {
		return err
	}
	for _, kind := range []error{ErrCorrupt, ErrFormat, ErrInvalidRecord} {
		if errors.Is(err, kind) {
			return kind
		}
	}
	return err
}

// storeCallError is a failure of the store in a call with a key.
type storeCallError struct {
	op  string
	key Key
	err error
}

func (e *storeCallError) Error() string { return fmt.Sprintf("%s %q: %v", e.op, e.key.String(), e.err) }
func (e *storeCallError) Unwrap() error { return e.err }

// LogValue is how a key is logged: its scope, and its id hashed, since logs are read
// by more people than the store. It implements slog.LogValuer.
func (k Key) LogValue() slog.Value {
	var attrs []slog.Attr
	if k.Scope != "" {
		attrs = append(attrs, slog.String("scope", k.Scope))
	}
	if k.ID != "" {
		attrs = append(attrs, slog.String("id_hash", keyid.Hash(k.ID)))
	}
	return slog.GroupValue(attrs...)
}
