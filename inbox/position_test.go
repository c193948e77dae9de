package inbox_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/internal/convention/naming"
)

func TestPositionFormat(t *testing.T) {
	written := time.UnixMilli(1_700_000_000_123)
	require.Equal(t, "orders/0/7@idem.1700000000123.66a226fb", naming.MessageID("orders/0/7", written, []byte("k"), []byte("v")))
	long := strings.Repeat("t", 250)
	require.Equal(t, long, naming.MessageID(long, written))
}

// TestFormerKeys: records that a handler stored under a bare position apply to their own message only.
func TestFormerKeys(t *testing.T) {
	guard, _ := newInbox(t)
	run, err := inbox.NewConsumer(t.Context())
	require.NoError(t, err)
	defer func() { require.NoError(t, run.Close()) }()
	charge := func(ctx context.Context, id string, failure error) (ran bool) {
		_, _ = idem.Do(ctx, guard, idem.Key{Scope: "pay", ID: "eu/" + id + "/charge"}, nil, func(context.Context, *idem.Attempt) (int, error) {
			ran = true
			return 1, failure
		})
		return ran
	}
	deliver := func(id string) (ran bool) {
		run.Handle(inbox.Message{ID: id, Handle: func(ctx context.Context) error { ran = charge(ctx, id, nil); return nil }})
		return ran
	}
	for place, failure := range map[string]error{"orders/0/0": nil, "orders/0/1": idem.Unknown(context.Canceled)} {
		written := time.Now()
		require.True(t, charge(t.Context(), place, failure))
		require.False(t, deliver(naming.MessageID(place, written)))
		require.False(t, deliver(naming.MessageID(place, written.Add(30*time.Second))), "the producer's clock is ahead")
		recreated := naming.MessageID(place, written.Add(time.Hour))
		require.True(t, deliver(recreated))
		require.False(t, deliver(recreated))
		require.True(t, charge(t.Context(), naming.MessageID(place, written), nil), "keys are opaque outside a handler")
	}
}
