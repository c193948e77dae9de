package idem

import (
	"context"
	"log/slog"
	"time"

	"github.com/idembolt/idem/internal/convention/naming"
)

// LogValue is how a key is logged: its scope, and its id hashed, since logs are read
// by more people than the store. It implements slog.LogValuer.
func (k Key) LogValue() slog.Value {
	var attrs []slog.Attr
	if k.Scope != "" {
		attrs = append(attrs, slog.String("scope", k.Scope))
	}
	if k.ID != "" {
		attrs = append(attrs, slog.String("id_hash", naming.HashID(k.ID)))
	}
	return slog.GroupValue(attrs...)
}

// logEvent writes one event: warnings for what needs a person's eye. The error's
// text quotes keys and is left out where its kind says it all.
func logEvent(l *slog.Logger, e Event) {
	level := slog.LevelDebug
	switch e.Kind {
	case EventMismatch, EventInterrupted, EventLeaseLost, EventStoreError:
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
	if e.Kind == EventStoreError && e.Err != nil {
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
