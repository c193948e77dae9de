package store_test

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
)

// pace takes a moment of a bubble's time, in which the scheduler finds the next items.
func pace(context.Context, int) (int, error) {
	time.Sleep(time.Microsecond)
	return 0, nil
}

func itemStates(t *testing.T, g *idem.Guard) (states []idem.State) {
	for rec, err := range g.Store().Scan(t.Context(), idem.Query{Prefix: "item/"}) {
		assert.NoError(t, err)
		states = append(states, rec.State)
	}
	return states
}

func TestBatchSharesSyncs(t *testing.T) {
	t.Parallel()
	items := slices.Values([]int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9})
	errRejected := errors.New("rejected")
	cases := map[string]func(*testing.T, *idem.Guard, *journalSyncs){
		"one sync for a success, and two for a failure": func(t *testing.T, g *idem.Guard, syncs *journalSyncs) {
			var between []int64 // the syncs from the start of one item to that of the next
			_, err := batch.Run(t.Context(), g, "item", items, strconv.Itoa, func(ctx context.Context, n int) (int, error) {
				between = append(between, syncs.count.Swap(0))
				if n == 4 {
					return 0, errRejected
				}
				return pace(ctx, n)
			})
			require.ErrorIs(t, err, errRejected)
			require.Equal(t, []int64{1, 1, 1, 1, 2, 1, 1, 1, 1}, between[1:])
		},
		"a group has one sync for its claims, and one for its outcomes": func(t *testing.T, g *idem.Guard, syncs *journalSyncs) {
			paused, failed := batch.Result[int]{Err: batch.Pause(errRejected, time.Millisecond)}, batch.Result[int]{Err: errRejected}
			answers := [][]batch.Result[int]{{{}, {}, {}, {}}, {{}, failed, paused, paused}, {paused, paused}, {{}, {}}, {{}, {}}}
			var between []int64
			summary, _ := batch.RunGroups(t.Context(), g, "item", items, strconv.Itoa, 4, func(ctx context.Context, _ []int) ([]batch.Result[int], error) {
				between = append(between, syncs.count.Swap(0))
				_, err := pace(ctx, 0)
				return answers[len(between)-1], err
			})
			require.Equal(t, "10 items: 9 completed, 1 failed", summary.String())
			require.Equal(t, []int64{1, 2, 2, 1}, between[1:])
		},
		"an outcome does not wait for the sequence": func(t *testing.T, g *idem.Guard, _ *journalSyncs) {
			stalling := func(yield func(int) bool) {
				for n := 0; n < 3 && yield(n); n++ {
					time.Sleep(time.Millisecond)
					assert.Equal(t, slices.Repeat([]idem.State{idem.Completed}, n+1), itemStates(t, g))
				}
			}
			_, err := batch.Run(t.Context(), g, "item", stalling, strconv.Itoa, pace)
			require.NoError(t, err)
		},
		"OnItem runs under no claim": func(t *testing.T, g *idem.Guard, _ *journalSyncs) {
			_, err := batch.Run(t.Context(), g, "item", items, strconv.Itoa, pace, batch.OnItem(func(it batch.Item[int, int]) error {
				assert.Equal(t, slices.Repeat([]idem.State{idem.Completed}, it.Input+1), itemStates(t, g))
				return nil
			}))
			require.NoError(t, err)
		},
		"a stop withdraws the claim": func(t *testing.T, g *idem.Guard, j *journalSyncs) {
			ctx, stop := context.WithCancel(t.Context())
			j.onExecuted = func() {
				assert.Equal(t, []idem.State{idem.Completed, idem.Processing}, itemStates(t, g))
				stop()
			}
			summary, err := batch.Run(ctx, g, "item", items, strconv.Itoa, pace)
			require.ErrorIs(t, err, context.Canceled)
			require.Equal(t, 9, summary.NotStarted)
			require.Equal(t, []idem.State{idem.Completed}, itemStates(t, g))
		},
		"an observer's panic withdraws the claim": func(t *testing.T, g *idem.Guard, j *journalSyncs) {
			j.onExecuted = func() { panic("observer") }
			require.Panics(t, func() { _, _ = batch.Run(t.Context(), g, "item", items, strconv.Itoa, pace) })
			require.Equal(t, []idem.State{idem.Completed}, itemStates(t, g))
		},
		"a label that ends the worker loses no success": func(t *testing.T, g *idem.Guard, _ *journalSyncs) {
			label := batch.Label(func(n int) string {
				if n == 1 {
					runtime.Goexit()
				}
				return "first"
			})
			require.Panics(t, func() { _, _ = batch.Run(t.Context(), g, "item", items, strconv.Itoa, pace, label) })
			require.Equal(t, []idem.State{idem.Completed}, itemStates(t, g))
		},
		"a limit claims no further item": func(t *testing.T, g *idem.Guard, _ *journalSyncs) {
			_, err := batch.Run(t.Context(), g, "item", items, strconv.Itoa, pace, batch.Limit(1), batch.OnItem(func(batch.Item[int, int]) error {
				assert.Equal(t, []idem.State{idem.Completed}, itemStates(t, g))
				return nil
			}))
			require.NoError(t, err)
		},
	}
	for store, open := range fileGuards {
		for name, test := range cases {
			t.Run(store+"/"+name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					var syncs journalSyncs
					test(t, syncs.open(t, open, idem.BoltConfig{}), &syncs)
				})
			})
		}
	}
}
