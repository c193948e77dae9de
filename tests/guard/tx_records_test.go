package guard_test

import (
	"context"
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// A conditional write that ignored its condition would let two callers both win.
func TestTxRecordsRefuseWhatAStoreRefuses(t *testing.T) {
	t.Parallel()
	s := openTxStore(t)
	existing := planted(t, s, func(*idem.Record) {})
	absent, stateless := existing, existing
	absent.Key, stateless.State = txKey("absent"), 0
	require.NoError(t, s.Update(t.Context(), func(tx *idem.Tx) error {
		records := tx.Records()
		require.ErrorIs(t, records.Delete(t.Context(), existing.Key, existing.Version+1), idem.ErrConflict)
		_, err := records.Swap(t.Context(), 0, absent)
		require.ErrorIs(t, err, idem.ErrConflict)
		_, err = records.Swap(t.Context(), existing.Version, stateless)
		require.ErrorIs(t, err, idem.ErrInvalidRecord)
		_, err = records.Get(t.Context(), idem.Key{Scope: "order/a", ID: "b"})
		require.ErrorIs(t, err, idem.ErrInvalidKey, "its text is that of another key")
		return nil
	}))
	after, err := s.Get(t.Context(), existing.Key)
	require.NoError(t, err)
	require.Equal(t, existing.Version, after.Version)
	_, err = s.Get(t.Context(), absent.Key)
	require.ErrorIs(t, err, idem.ErrNotFound)
}

// An empty list would say that no record exists.
func TestTxRecordsRefuseAScan(t *testing.T) {
	t.Parallel()
	err := openTxStore(t).Update(t.Context(), func(tx *idem.Tx) error {
		for _, err := range tx.Records().Scan(t.Context(), idem.Query{}) {
			return err
		}
		return nil
	})
	require.ErrorContains(t, err, "not possible in a transaction")
}

// The transaction leaves the work to a DoTx that holds the key, but that one fails meanwhile.
func TestTxRunsAgainWhenAHeldKeyIsFreed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := openTxGuard(t)
		go func() {
			_, _ = idem.DoTx(t.Context(), g, order, nil, func(context.Context, *idem.Tx) (int, error) {
				time.Sleep(time.Second)
				return 0, errDeclined
			})
		}()
		synctest.Wait()
		require.NoError(t, boltOf(g).Update(t.Context(), func(tx *idem.Tx) error {
			_, err := tx.Records().Get(t.Context(), order)
			time.Sleep(2 * time.Second)
			if !errors.Is(err, idem.ErrNotFound) {
				return err
			}
			return tx.Bucket("queue").Put([]byte("order"), []byte("to do"))
		}))
		require.Equal(t, "to do", string(get(t, boltOf(g), "queue", "order")))
	})
}

func TestDoTxDoesNotRepeatFinishedSteps(t *testing.T) {
	t.Parallel()
	g := openTxGuard(t)
	_, err := idem.Do(t.Context(), g, order, nil, func(ctx context.Context, a *idem.Attempt) (int, error) {
		_, err := step(ctx, a, "charge")
		return 0, errors.Join(err, errDeclined)
	})
	require.ErrorIs(t, err, errDeclined)

	runs := 0
	_, err = idem.DoTx(t.Context(), g, order, nil, func(context.Context, *idem.Tx) (int, error) {
		runs++
		return 0, nil
	})
	require.Zero(t, runs)
	require.ErrorAs(t, err, new(*idem.StepError))
	require.Len(t, stored(t, g.Store()).Steps, 1)
}

func TestDoTxKeepsAFailureBesideAnUnstorableValue(t *testing.T) {
	t.Parallel()
	for want, end := range map[error]error{idem.ErrInterrupted: idem.Unknown(errDeclined), idem.ErrFailed: idem.Permanent(errDeclined)} {
		g, runs := openTxGuard(t), 0
		for range 2 {
			_, err := idem.DoTx(t.Context(), g, order, nil, func(context.Context, *idem.Tx) (float64, error) {
				runs++
				return math.NaN(), end
			})
			require.ErrorIs(t, err, want)
		}
		require.Equal(t, 1, runs, want)
	}
}

// Such inputs would all look alike, so a call would get the result of another request.
func TestDoTxRefusesAnInputThatCannotBeCompared(t *testing.T) {
	t.Parallel()
	runs := 0
	_, err := idem.DoTx(t.Context(), openTxGuard(t), order, struct{ amount int }{5}, func(context.Context, *idem.Tx) (int, error) {
		runs++
		return 0, nil
	})
	require.ErrorIs(t, err, idem.ErrInvalidInput)
	require.Zero(t, runs)
}

// cancelledByChannel is a context that is cancelled at the moment when done is closed.
type cancelledByChannel struct {
	context.Context
	done <-chan struct{}
}

func (c cancelledByChannel) Done() <-chan struct{} { return c.done }

func (c cancelledByChannel) Err() error {
	select {
	case <-c.done:
		return context.Canceled
	default:
		return nil
	}
}

// The context's error would promise that nothing was written.
func TestDoTxReportsACommitAlthoughItsCallerHangsUp(t *testing.T) {
	t.Parallel()
	g := openTxGuard(t)
	committed, stop := boltOf(g).WatchBucket("orders")
	defer stop()
	ctx := cancelledByChannel{context.Background(), committed}
	res, err := idem.DoTx(ctx, g, order, nil, func(_ context.Context, tx *idem.Tx) (int, error) {
		return 7, tx.Bucket("orders").Put([]byte("1"), nil)
	})
	require.NoError(t, err)
	require.Equal(t, 7, res.Value)
	require.Equal(t, idem.Completed, res.Record.State)
}
