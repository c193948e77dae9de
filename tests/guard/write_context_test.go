package guard_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// embeddedFile is a file store with another Swap. Unlike a wrapper, it has every method of the file.
type embeddedFile struct {
	*idem.BoltStore
	writes waitingWrites
}

func (s embeddedFile) Swap(ctx context.Context, version uint64, rec idem.Record) (idem.Record, error) {
	return s.writes.Swap(ctx, version, rec)
}

type secretWrapping struct{ wrapping }

func (secretWrapping) Secret() []byte { return testSecret }

func TestWrapperMayHoldAResourceUntilItsContextEnds(t *testing.T) {
	t.Parallel()
	for name, wrap := range map[string]func(*idem.BoltStore, waitingWrites) idem.Store{
		"embedding": func(file *idem.BoltStore, w waitingWrites) idem.Store { return embeddedFile{file, w} },
		"Unwrap": func(file *idem.BoltStore, w waitingWrites) idem.Store {
			return secretWrapping{wrapping{w, []idem.Store{file}}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				file, ok := localStores["file"](t).(*idem.BoltStore)
				require.True(t, ok)
				slot := make(chan struct{}, 1)
				g := guardOn(t, wrap(file, waitingWrites{file, func(ctx context.Context) error {
					select {
					case slot <- struct{}{}:
					case <-ctx.Done():
						return ctx.Err()
					}
					context.AfterFunc(ctx, func() { <-slot })
					time.Sleep(time.Millisecond) // so that the other writes begin meanwhile
					return nil
				}}))
				began := time.Now()
				var calls sync.WaitGroup
				for i := range 3 {
					calls.Go(func() {
						_, err := idem.Do(t.Context(), g, idem.Key{Scope: "charge", ID: fmt.Sprint(i)}, nil, returns(i, nil))
						assert.NoError(t, err)
					})
				}
				calls.Wait()
				require.Equal(t, 3*time.Millisecond, time.Since(began))
			})
		})
	}
}
