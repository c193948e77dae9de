package outbox

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/idembolt/idem"
)

// WithLogger logs to h, as warnings, why events or messages wait: at most one line a second of each
// kind, with how many were left out. Every parked event gets the line "outbox: an event is parked",
// and every dead letter has a line too. A publish that has not returned for a minute is logged once.
// Ids are hashed, as by idem.WithLogger. The default, and nil, logs nothing.
func WithLogger(h slog.Handler) RelayOption {
	var l *failureLog
	if h != nil {
		l = &failureLog{to: slog.New(h), lines: make(map[string]*line)}
	}
	return func(r *Relay) { r.settings.log = l }
}

// failureLog is shared by all that have the option.
type failureLog struct {
	to    *slog.Logger
	mu    sync.Mutex
	lines map[string]*line // by what they say, which is one of a few texts
}

type line struct {
	last    time.Time
	leftOut int
}

// Warn logs a failure if WithLogger has asked for it. What is a constant text, and id that of the event or the message.
// An empty id is left out.
func (s Settings) Warn(ctx context.Context, what, id, failure string) {
	if s.log == nil {
		return
	}
	if leftOut, due := s.log.due(what); due {
		s.log.write(ctx, what, id, failure, leftOut)
	}
}

// WarnAlways is Warn without the limit of one line a second, for what is given up.
func (s Settings) WarnAlways(ctx context.Context, what, id, failure string) {
	if s.log != nil {
		s.log.write(ctx, what, id, failure, 0)
	}
}

func (l *failureLog) write(ctx context.Context, what, id, failure string, leftOut int) {
	var key slog.Attr
	if id != "" {
		key.Value = idem.Key{ID: id}.LogValue()
	}
	l.to.LogAttrs(ctx, slog.LevelWarn, what, key, slog.String("error", failure), slog.Int("left_out", leftOut))
}

func (l *failureLog) due(what string) (leftOut int, due bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	before := l.lines[what]
	if before != nil && now.Sub(before.last) < time.Second {
		before.leftOut++
		return 0, false
	}
	l.lines[what] = &line{last: now}
	if before != nil {
		leftOut = before.leftOut
	}
	return leftOut, true
}
