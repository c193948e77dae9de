package stall

import (
	"context"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// store runs work once per key. It is safe for concurrent use.
type store interface {
	// do claims the key, runs the work and records its result, unless the key is taken.
	do(ctx context.Context, key string, work func() []byte) error
	// states returns the state of every stored key.
	states(ctx context.Context) (map[string]state, error)
}

// guarded is a store that uses idem with its defaults.
type guarded struct{ guard *idem.Guard }

func newGuarded(b *testing.B, guard *idem.Guard) store {
	b.Cleanup(func() { require.NoError(b, guard.Close()) })
	return guarded{guard}
}

func openFile(b *testing.B, open func(string, ...idem.Option) (*idem.Guard, error)) store {
	guard, err := open(filepath.Join(b.TempDir(), "idem.db"))
	require.NoError(b, err)
	return newGuarded(b, guard)
}

func (g guarded) do(ctx context.Context, key string, work func() []byte) error {
	_, err := idem.Do(ctx, g.guard, idem.Key{Scope: "orders", ID: key}, nil, func(context.Context, *idem.Attempt) ([]byte, error) {
		return work(), nil
	})
	return err
}

func (g guarded) states(ctx context.Context) (map[string]state, error) {
	states := map[string]state{}
	for rec, err := range g.guard.Store().Scan(ctx, idem.Query{OmitValues: true}) {
		switch {
		case err != nil:
			return nil, err
		case rec.State == idem.Completed:
			states[rec.Key.ID] = completed
		case rec.Unresolved():
			states[rec.Key.ID] = claimed
		}
	}
	return states, nil
}
