package main

import (
	"context"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// A customer repeats an order and its payment, before and after the keys of the order and of the
// provider have expired. The provider takes two seconds for each answer.
func TestLateDuplicate(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		timeout, pause time.Duration
		first          error
	}{
		"paid":                        {time.Minute, 100 * time.Hour, nil},
		"authorization unanswered":    {time.Second, 100 * time.Hour, context.DeadlineExceeded},
		"capture unanswered":          {3 * time.Second, 100 * time.Hour, context.DeadlineExceeded},
		"capture unanswered just now": {3 * time.Second, 0, context.DeadlineExceeded},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, lamp := shopWithoutJanitor(t, 2*time.Second), order{Item: "lamp", Quantity: 1}
				require.NoError(t, s.place(t.Context(), "1042", lamp, nil))
				ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
				defer cancel()
				_, err := s.pay(ctx, "1042")
				require.ErrorIs(t, err, c.first)

				time.Sleep(c.pause)
				require.NoError(t, s.place(t.Context(), "1042", lamp, nil))
				paid, err := s.pay(t.Context(), "1042")
				require.NoError(t, err)
				require.Len(t, s.provider.movements, 2)
				require.Equal(t, receipt{Charge: "m-2", Amount: lamp.amount()}, paid)
				require.EqualValues(t, 19, stockOf(t, s, "lamp"))
			})
		})
	}
}

func TestProviderForgetsKeys(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "provider.jsonl")
		for _, want := range []string{"m-1", "m-1", "m-2", "m-2", "m-3"} {
			p, err := openProvider(path, 0)
			require.NoError(t, err)
			id, err := p.do(t.Context(), "key", "capture", "1042", 1)
			require.NoError(t, err)
			require.Equal(t, want, id)
			require.NoError(t, p.close())
			time.Sleep(keyRetention / 2)
		}
	})
}

// shopWithoutJanitor returns a shop with 20 of every item, in which days pass cheaply.
func shopWithoutJanitor(t *testing.T, providerDelay time.Duration) *shop {
	t.Helper()
	dir := t.TempDir()
	p, err := openProvider(filepath.Join(dir, "provider.jsonl"), providerDelay)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, p.close()) })
	store, err := idem.OpenBoltStore(t.Context(), filepath.Join(dir, "shop.db"), idem.BoltConfig{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, store.Close()) })
	guard, err := idem.New(store, idem.WithPolicy(idem.Orders))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, guard.Close()) })
	s, err := newShop(guard, store, p)
	require.NoError(t, err)
	require.NoError(t, s.stockUp(t.Context(), 20))
	return s
}
