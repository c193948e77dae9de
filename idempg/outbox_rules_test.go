package idempg_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/internal/testkit/relaytest"
	"github.com/idembolt/idem/outbox"
)

func underTest(t *testing.T, o *idempg.Outbox) relaytest.Outbox {
	t.Helper()
	return relaytest.Outbox{
		Inspector: o,
		Append:    func(events ...outbox.Event) { appendEvents(t, o, events...) },
		Start: func(publish relaytest.Publish, opts ...outbox.RelayOption) func() {
			return startRelay(t, o, publish, opts...)
		},
	}
}

func TestRelayRules(t *testing.T) {
	relaytest.Run(t, func(t *testing.T) relaytest.Outbox {
		t.Helper()
		return underTest(t, freshOutbox(t))
	})
}

func TestDeliveryWakesTheBacklog(t *testing.T) {
	o, pool := freshOutbox(t), sharedPool(t)
	table := tableOf(o, "outbox")
	relaytest.DeliveryWakesBacklog(t, underTest(t, o), func() {
		require.Eventually(t, func() bool {
			short, err := pool.Exec(t.Context(), "UPDATE "+table+` SET outages = 40 WHERE number IN (
				SELECT min(number) FROM `+table+` GROUP BY aggregateid) AND coalesce(retry_at < now() + interval '1 hour', true)`)
			return err == nil && short.RowsAffected() == 0
		}, time.Minute, 10*time.Millisecond)
	})
}

// A relay has read ahead, so it would publish an event that was dropped during an earlier one.
func TestDropDuringAnAttempt(t *testing.T) {
	o := freshOutbox(t)
	appendEvents(t, o, event("a", 1), event("a", 2))
	var got broker
	began, end := make(chan struct{}), make(chan struct{})
	startRelay(t, o, func(ctx context.Context, e outbox.Event) error {
		if e.ID == "a-1" {
			close(began)
			<-end
		}
		return got.publish(ctx, e)
	})
	<-began
	operator := newOutbox(t, open(t, sharedPool(t), idempg.Config{Schema: o.Schema(), Timeout: 3 * time.Second}))
	require.ErrorIs(t, operator.DropWaiting(t.Context(), "a-2", 2), idem.ErrBusy)
	close(end)
	drained(t, o)
	require.Equal(t, []string{"a-1", "a-2"}, got.ids())
}
