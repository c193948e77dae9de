package summary

import (
	"encoding/json"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/worklist"
	"github.com/idembolt/idem/internal/platform/proc"
)

func TestBatchCountsReleasedItems(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ open, released int }{{120, 0}, {120, 71}, {worklist.MostSampled, 1}, {20_000, 5000}} {
		items, notStarted := int64(c.open+3), int64(3)
		written := worklist.Stored{List: worklist.List{Items: &items, NotStarted: &notStarted}}
		for i := range c.open {
			written.Open.Add(strconv.Itoa(i))
		}
		value, err := json.Marshal(written)
		require.NoError(t, err)
		require.Less(t, len(value), 6000)
		var list worklist.Stored
		require.NoError(t, json.Unmarshal(value, &list))

		b := Batch{Scope: "s"}
		b.Watch(&list, time.Now())
		for i := c.released; i < 2*c.open; i++ { // the scope also has the items of earlier lists
			b.Add(&idem.Record{Key: idem.Key{Scope: "s", ID: strconv.Itoa(i)}, State: idem.Completed}, "completed", nil)
		}
		b.setList(&list)
		require.Equal(t, c.open > worklist.MostSampled, b.List.Estimated)
		require.InDelta(t, c.released+3, *b.List.NotStarted, float64(c.open/(worklist.MostSampled+1)*50))

		b.Unwatch()
		b.setList(&list)
		require.EqualValues(t, 3, *b.List.NotStarted, "a partial count proves no absence")
	}
}

func TestBatchComparesItsRecordsWithItsLastCall(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for name, c := range map[string]struct {
		items, purged, changed int
		later                  time.Duration
		notStarted, delta      int
	}{
		"healthy":          {items: 20_000},
		"purged":           {items: 30, purged: 10, notStarted: 10},
		"many purged":      {items: 20_000, purged: 5000, notStarted: 5000, delta: 1000},
		"expired":          {items: 30, purged: 10, later: time.Hour},
		"changed":          {items: 30, changed: 3},
		"many changed":     {items: 20_000, changed: 5000},
		"changed and gone": {items: 30, changed: 3, purged: 3, notStarted: 3},
	} {
		list := worklist.Stored{Items: new(int64(c.items)), NotStarted: new(int64)}
		for i := range c.items {
			if id := strconv.Itoa(i); i < c.changed {
				list.Open.Add(id)
				list.ChangedItems.Add(id)
			} else {
				list.AddDone(id, now.Add(time.Hour))
			}
		}
		b := Batch{Scope: "s"}
		b.Watch(&list, now.Add(c.later))
		for i := c.purged; i < 2*c.items; i++ { // the scope also has the items of earlier lists
			b.Add(&idem.Record{Key: idem.Key{Scope: "s", ID: strconv.Itoa(i)}, State: idem.Completed}, "completed", nil)
		}
		b.setList(&list)
		require.InDelta(t, c.notStarted, *b.List.NotStarted, float64(c.delta), name)
		require.Equal(t, c.delta > 0, b.List.Estimated, name)
		changed := int64(max(0, c.changed-c.purged))
		require.Equal(t, []int64{changed, changed, int64(2*c.items - c.purged)}, []int64{b.Changed, b.Failed, b.Total()}, name)
	}
}

func TestSuccessThatAwaitsAFlushIsNoFailure(t *testing.T) {
	t.Parallel()
	const earlierBoot = "p1:00000000-0000-0000-0000-000000000000:1:0:2:3"
	for _, owner := range []string{proc.Self().String(), earlierBoot} {
		s := New(time.Now(), 1, nil)
		claim := command(t, "s/1", "processing")
		claim.State, claim.OnInterrupted, claim.Owner = idem.Processing, idem.RecoveryReconcile, owner+"#1"
		s.Add(claim, "retryable", new(false))
		s.Reached("")
		want := worklist.Keys{Done: 1}
		if owner == earlierBoot || !proc.Self().InThisBoot() {
			want = worklist.Keys{Interrupted: 1}
		}
		require.Equal(t, want, s.Batches.First[0].Keys)
		f := s.Attention.Failures
		require.Equal(t, []int64{1, 0, 0}, []int64{f.AwaitingFlush.Count, f.Retryable.Count, s.Retryable.Count})
	}
}

func TestNoRetryIsPromisedForAPeriodWithoutAKnownEnd(t *testing.T) {
	t.Parallel()
	for key, undated := range map[string]int64{"run/a": 0, "run/a@2999-01@UTC": 0, "run/a@2001-01-01@+05:07": 1, "run/a@boot-1": 1} {
		s := New(time.Now(), 1, nil)
		s.Add(command(t, key, "retryable"), "retryable", nil)
		s.Reached("")
		require.Equal(t, []int64{undated, undated}, []int64{s.Attention.Failures.Undated, s.Batches.First[0].Lapsed}, key)
	}
}
