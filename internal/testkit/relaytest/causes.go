package relaytest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/outbox"
)

var failureMarks = map[string]func(error) error{
	"an outage":     outbox.Unavailable,
	"a plain error": func(err error) error { return err },
	"a rejection":   rules.BlameEvent,
}

// showsCause follows a failure through a restart, a change of cause, a drop and the recovery, while
// another type of events is delivered.
func showsCause(t *testing.T, o Outbox, mark func(error) error) {
	t.Helper()
	var status atomic.Int64
	publish := func(_ context.Context, e outbox.Event) error {
		if code := status.Load(); code != 0 && e.AggregateType == "order" {
			return mark(fmt.Errorf("post https://hooks.test/SECRET: status %d", code))
		}
		return nil
	}
	await := func(code int64) (s outbox.Stats) {
		status.Store(code)
		require.Eventually(t, func() bool {
			s = o.stats(t)
			return strings.HasSuffix(s.LastError, fmt.Sprint("status ", code))
		}, hangLimit, time.Millisecond)
		require.NotContains(t, s.LastError, "SECRET")
		return s
	}
	opts := []outbox.RelayOption{quick}
	if rules.BlamesEvent(mark(errBroker)) {
		opts = append(opts, outbox.WithMaxAttempts(0))
	}
	events := o.add(t, "Created", "Paid")
	require.Empty(t, o.stats(t).LastError)

	status.Store(401)
	stop := o.Start(publish, opts...)
	first := await(401)
	require.WithinRange(t, first.FailingSince, first.Oldest.Add(-time.Second), first.Oldest.Add(hangLimit))
	stop()
	head := o.waiting(t)[0]
	require.Equal(t, first.LastError, head.LastError)
	require.Equal(t, first.FailingSince, head.FailingSince)

	defer o.Start(publish, opts...)()
	o.addOfType("graphs", 3, 1)
	require.Eventually(t, func() bool { return o.stats(t).Published == 3 }, hangLimit, time.Millisecond)
	require.Equal(t, first.FailingSince, await(503).FailingSince)

	require.Eventually(t, func() bool { return o.drop(t, &events[0]) == nil }, hangLimit, time.Millisecond)
	await(503)

	status.Store(0)
	o.awaitEmpty(t)
	require.Empty(t, o.stats(t).LastError)
	require.Zero(t, o.stats(t).FailingSince)
}

func logsParked(t *testing.T, o Outbox) {
	t.Helper()
	const events = 20
	o.addOfType("order", events, 1)
	var log strings.Builder
	stop := o.Start(func(context.Context, outbox.Event) error {
		return idem.Permanent(errors.New("bad schema at https://hooks.test/SECRET"))
	}, outbox.WithLogger(slog.NewTextHandler(&log, nil)))
	o.awaitEmpty(t)
	stop()
	parked := 0
	for line := range strings.Lines(log.String()) {
		if strings.Contains(line, `"outbox: an event is parked"`) && strings.Contains(line, "bad schema") {
			parked++
		}
	}
	require.Equal(t, events, parked)
	require.NotContains(t, log.String(), "SECRET")
	require.Empty(t, o.stats(t).LastError, "a parked event does not wait")
}
