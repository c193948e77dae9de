package rabbitmq

import (
	"context"
	"errors"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemwatermill"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/outbox"
)

const (
	poison      = "not an amount"
	poisonEvery = 50
)

var errMalformed = errors.New("malformed order")

// shop is the application around the recipe. The IDs of its events count up from 1.
type shop struct {
	store   *idem.BoltStore
	events  *outbox.Outbox
	billing *inbox.Inbox

	valid, poisoned []string // the IDs placed so far
}

func newShop(t *testing.T) *shop {
	t.Helper()
	guard, err := idem.Open(filepath.Join(t.TempDir(), "orders.db"))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, guard.Close()) })
	store, err := guard.BoltStore()
	require.NoError(t, err)
	events, err := outbox.New(store)
	require.NoError(t, err)
	billing, err := inbox.New(guard, "billing")
	require.NoError(t, err)
	return &shop{store: store, events: events, billing: billing}
}

// place appends count events to the outbox.
func (s *shop) place(t *testing.T, count int) {
	t.Helper()
	var events []outbox.Event
	for range count {
		number := len(s.valid) + len(s.poisoned) + 1
		id := strconv.Itoa(number)
		event := outbox.Event{ID: id, AggregateType: "order", AggregateID: id, Type: "placed", Payload: []byte("120")}
		if number%poisonEvery == 0 {
			event.Payload = []byte(poison)
			s.poisoned = append(s.poisoned, id)
		} else {
			s.valid = append(s.valid, id)
		}
		events = append(events, event)
	}
	require.NoError(t, s.store.Update(t.Context(), func(tx *idem.Tx) error { return s.events.Append(tx, events...) }))
}

// unpublished returns the number of events that wait in the outbox.
func (s *shop) unpublished(t *testing.T) uint64 {
	t.Helper()
	stats, err := s.events.Stats(t.Context())
	require.NoError(t, err)
	require.Zero(t, stats.Parked)
	return stats.Depth
}

// bill appends a row for each execution, so that a duplicate cannot overwrite the original.
func (s *shop) bill(msg *message.Message) error {
	id := idemwatermill.ID(msg)
	_, err := s.billing.Handle(msg.Context(), id, func(_ context.Context, tx *idem.Tx) error {
		if string(msg.Payload) == poison {
			return idem.Permanent(errMalformed)
		}
		return tx.Bucket("bills").Append([]byte(id))
	})
	return err
}

// bills returns the event ID of each row.
func (s *shop) bills(t *testing.T) (ids []string) {
	t.Helper()
	require.NoError(t, s.store.View(t.Context(), func(tx *idem.Tx) error {
		for row, err := range tx.Bucket("bills").Range(nil, nil) {
			if err != nil {
				return err
			}
			ids = append(ids, string(row.Value))
		}
		return nil
	}))
	return ids
}
