package relaytest

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/outbox"
)

// outage is how often the first event fails, unless it is parked before.
const outage = 25

var (
	errBroker = errors.New("the broker is restarting")
	quick     = outbox.WithBackoff(time.Millisecond, time.Millisecond)
)

type parkingCase struct {
	name     string
	fail     func(attempt int) error
	limit    outbox.RelayOption // nil for the default
	parkedAt int                // the attempt that parks the event, or 0
}

func parkingCases() []parkingCase {
	always := func(err error) func(int) error { return func(int) error { return err } }
	panicsFrom := func(first int) func(int) error {
		return func(attempt int) error {
			if attempt >= first {
				panic(errBroker)
			}
			return errBroker
		}
	}
	permanent := fmt.Errorf("send: %w", idem.Permanent(errBroker))
	three, ten, none := outbox.WithMaxAttempts(3), outbox.WithMaxAttempts(10), outbox.WithMaxAttempts(0)
	return []parkingCase{
		{"plain error", always(errBroker), nil, 0},
		{"timeout", always(context.DeadlineExceeded), nil, 0},
		{"plain error with a limit", always(errBroker), three, 3},
		{"plain error with the default as its limit", always(errBroker), ten, 10},
		{"outage with a limit", always(outbox.Unavailable(errBroker)), three, 0},
		{"outage around a permanent error", always(outbox.Unavailable(permanent)), nil, 0},
		{"permanent error", always(permanent), nil, 1},
		{"permanent error with a limit", always(permanent), three, 1},
		{"permanent error without parking", always(permanent), none, 0},
		{"rejection", always(rules.BlameEvent(errBroker)), nil, 10},
		{"rejection around a permanent error", always(rules.BlameEvent(permanent)), nil, 10},
		{"rejection with a limit", always(rules.BlameEvent(errBroker)), three, 3},
		{"rejection without parking", always(rules.BlameEvent(errBroker)), none, 0},
		{"panic", panicsFrom(1), nil, 10},
		{"goexit", func(int) error { runtime.Goexit(); return nil }, nil, 10},
		{"nine panics after plain errors", panicsFrom(outage - 8), nil, 0},
		{"ten panics after plain errors", panicsFrom(outage - 9), nil, outage},
	}
}

func (c parkingCase) run(t *testing.T, o Outbox) {
	t.Helper()
	o.add(t, "Created", "Paid", "Shipped")
	opts := []outbox.RelayOption{quick}
	if c.limit != nil {
		opts = append(opts, c.limit)
	}
	var b broker
	attempts := make(chan struct{}, outage)
	stop := o.Start(func(ctx context.Context, e outbox.Event) error {
		if e.ID == "Created" && len(attempts) < outage {
			attempts <- struct{}{}
			return c.fail(len(attempts))
		}
		return b.publish(ctx, e)
	}, opts...)
	o.awaitEmpty(t)
	stop()
	if c.parkedAt == 0 {
		require.Equal(t, []string{"Created", "Paid", "Shipped"}, b.ids())
		require.Zero(t, o.stats(t).Parked)
		return
	}
	require.Equal(t, []string{"Paid", "Shipped"}, b.ids())
	require.Len(t, attempts, c.parkedAt)
	require.Equal(t, outbox.Stats{Parked: 1, Published: 2, Failed: uint64(c.parkedAt)}, o.stats(t))
}
