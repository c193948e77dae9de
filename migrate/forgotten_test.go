package migrate_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/migrate"
)

// call runs a function under an id, which counts how often.
func call(t *testing.T, g *idem.Guard, id string, ran map[string]int) error {
	_, err := idem.Do(t.Context(), g, idem.Key{Scope: "charge", ID: id}, nil, func(context.Context, *idem.Attempt) (string, error) {
		ran[id]++
		return "done", nil
	})
	return err
}

// TestForgottenProcess works on the old store alone when the new one takes over. It runs nothing that others run, too.
func TestForgottenProcess(t *testing.T) {
	t.Parallel()
	for name, open := range map[string]func(*testing.T) (from, to idem.Store){
		"custom": func(t *testing.T) (_, _ idem.Store) { return memory(t), memory(t) },
		"file":   func(t *testing.T) (_, _ idem.Store) { return file(t), file(t) },
		"memory": func(t *testing.T) (_, _ idem.Store) {
			from := memory(t).(store).MemoryStore
			to, err := idem.OpenBoltStore(t.Context(), t.TempDir()+"/idem.db", idem.BoltConfig{Secret: from.Secret()})
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, to.Close()) })
			return from, to
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				from, to := open(t)
				testForgottenProcess(t, from, to)
			})
		})
	}
}

func testForgottenProcess(t *testing.T, from, to idem.Store) {
	forgotten, err := idem.New(from)
	require.NoError(t, err)
	ran := make(map[string]int)
	s := move(t, from, to)
	moving, err := idem.New(s)
	require.NoError(t, err)
	began := time.Now()
	switched := make(chan error, 1)
	go func() { switched <- s.Switch(t.Context()) }()
	for i := 0; ; i++ {
		id := fmt.Sprint("order-", i)
		if err = call(t, forgotten, id, ran); err != nil {
			break
		}
		require.NoError(t, call(t, moving, id, ran))
		time.Sleep(100 * time.Millisecond)
	}
	require.ErrorIs(t, err, idem.ErrElsewhere)
	require.Less(t, time.Since(began), 4*time.Second, "before the new store decides")
	require.Equal(t, migrate.Before, s.Phase())
	require.NoError(t, <-switched)
	for id := range ran {
		require.NoError(t, call(t, moving, id, ran))
		changed, done := from.(idem.Waiter).Watch(idem.Key{Scope: "charge", ID: id})
		require.ErrorIs(t, call(t, forgotten, id, ran), idem.ErrElsewhere)
		select {
		case <-changed:
			t.Error("a claim was made that other calls take for an attempt")
		default:
		}
		done()
	}
	require.Greater(t, len(ran), 10)
	for id, times := range ran {
		require.Equal(t, 1, times, id)
	}
}
