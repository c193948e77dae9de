//go:build unix

package tests

import (
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/outbox"
)

func TestRestoreCountsTheEventsOfEveryOutbox(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	add := func(bucket string, from, to int) {
		store, err := idem.OpenBoltStore(t.Context(), filepath.Join(s.dir, "idem.db"), idem.BoltConfig{})
		require.NoError(t, err)
		o, err := outbox.New(store, outbox.WithBucket(bucket))
		require.NoError(t, err)
		var events []outbox.Event
		for n := from; n < to; n++ {
			events = append(events, outbox.Event{ID: strconv.Itoa(n), AggregateType: "order", AggregateID: "1", Type: "Placed"})
		}
		require.NoError(t, store.Update(t.Context(), func(tx *idem.Tx) error { return o.Append(tx, events...) }))
		require.NoError(t, store.Close())
	}
	add("mails", 0, 128)
	s.exits(0, "snapshot", "backup.db")
	add("mails", 128, 300)
	add("texts", 0, 1)
	code, out, errOut := s.run("restore", "backup.db")
	require.Zero(t, code, errOut)
	require.Contains(t, out, `
Discarded 172 unpublished events of outbox "mails": "128", "129", "130", "131", "132" and 167 more.
Discarded 1 unpublished event of outbox "texts": "0".
Keys acknowledged`)
}
