package relaytest

import (
	"context"
	"errors"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/outbox"
)

func (o Outbox) drop(t *testing.T, e *outbox.Entry) error {
	t.Helper()
	return o.DropWaiting(t.Context(), e.Event.ID, e.Number)
}

func dropWithoutRelay(t *testing.T, o Outbox) {
	t.Helper()
	events := o.add(t, numbered(5)...)
	for dropped, i := range []int{4, 0, 2} {
		require.NoError(t, o.drop(t, &events[i]))
		require.EqualValues(t, 4-dropped, o.stats(t).Depth)
	}
	o.add(t, "later")
	require.EqualValues(t, 3, o.stats(t).Depth)
	var b broker
	stop := o.Start(b.publish)
	o.awaitEmpty(t)
	stop()
	require.Equal(t, []string{"e-1", "e-3", "later"}, b.ids())
	require.Equal(t, outbox.Stats{Published: 3}, o.stats(t))
}

func dropDuringBackoff(t *testing.T, o Outbox) {
	t.Helper()
	events := o.add(t, numbered(4)...)
	var b broker
	stop := o.Start(func(ctx context.Context, e outbox.Event) error {
		if e.ID == "e-0" {
			return errors.New("post https://hooks.test/SECRET?key=SECRET: no such topic")
		}
		return b.publish(ctx, e)
	}, outbox.WithBackoff(time.Hour, time.Hour))
	require.Eventually(t, func() bool { return o.waiting(t)[0].LastError != "" }, hangLimit, time.Millisecond)
	require.Contains(t, o.waiting(t)[0].LastError, "no such topic")
	require.NotContains(t, o.waiting(t)[0].LastError, "SECRET")
	require.NoError(t, o.drop(t, &events[2]))
	require.NoError(t, o.drop(t, &events[0]))
	o.awaitEmpty(t)
	stop()
	require.Equal(t, []string{"e-1", "e-3"}, b.ids())
	require.Equal(t, outbox.Stats{Published: 2, Failed: 1}, o.stats(t))
}

func dropOnlyNamed(t *testing.T, o Outbox) {
	t.Helper()
	parked := o.add(t, "twin")[0]
	stop := o.Start(func(context.Context, outbox.Event) error { return idem.Permanent(errBroker) })
	o.awaitEmpty(t)
	stop()
	events := o.add(t, "twin", "twin")
	for _, number := range []uint64{0, parked.Number, math.MaxUint64} {
		require.ErrorIs(t, o.DropWaiting(t.Context(), "twin", number), outbox.ErrNotWaiting)
	}
	for _, id := range []string{"", "other", "twin\x00", "\xff"} {
		require.ErrorIs(t, o.DropWaiting(t.Context(), id, events[0].Number), outbox.ErrNotWaiting)
	}
	require.NoError(t, o.Drop(t.Context(), "twin"))
	require.ErrorIs(t, o.Drop(t.Context(), "twin"), outbox.ErrNotParked)
	require.Equal(t, events, o.waiting(t))
	require.NoError(t, o.drop(t, &events[0]))
	require.ErrorIs(t, o.drop(t, &events[0]), outbox.ErrNotWaiting)
	require.Equal(t, events[1:], o.waiting(t))
}

// dropUnderLoad races drops against a relay that parks every third event. Each event must be
// counted once, and one that is not dropped must arrive in order.
func dropUnderLoad(t *testing.T, o Outbox) {
	t.Helper()
	ids := numbered(120)
	events := o.add(t, ids...)
	rejected := func(id string) bool { return slices.Index(ids, id)%3 == 0 }
	var b broker
	stop := o.Start(func(ctx context.Context, e outbox.Event) error {
		if rejected(e.ID) {
			return idem.Permanent(errBroker)
		}
		return b.publish(ctx, e)
	}, quick)
	dropped := make(map[string]bool)
	for i := 0; i < len(events); i += 2 {
		err := o.drop(t, &events[i])
		if dropped[ids[i]] = err == nil; err != nil {
			require.ErrorIs(t, err, outbox.ErrNotWaiting)
		}
	}
	o.awaitEmpty(t)
	stop()
	kept := slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return dropped[id] })
	published := slices.DeleteFunc(slices.Clone(kept), rejected)
	require.Equal(t, published, slices.DeleteFunc(b.ids(), func(id string) bool { return dropped[id] }))
	parked, err := o.ListParked(t.Context(), outbox.Entry{}, len(ids))
	require.NoError(t, err)
	require.Len(t, parked, len(kept)-len(published))
	got := o.stats(t)
	require.Equal(t, outbox.Stats{Published: uint64(len(published)), Parked: uint64(len(parked)), Failed: got.Failed}, got)
	o.add(t, "later")
	require.EqualValues(t, 1, o.stats(t).Depth)
}
