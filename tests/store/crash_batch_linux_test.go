package store_test

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/torture"
	"github.com/idembolt/idem/tests/internal/hook"
)

// batchEvent is what a batch has shown of an item: that it has "started", or is "done".
type batchEvent struct{ what, id string }

// crew is how a batch runs. One with groups has no OnItem, so its successes share a commit
// with the next claims.
type crew struct{ workers, group int }

// runObservedBatch runs the items, of which some fail and some are too large for the journal.
func runObservedBatch(ctx context.Context, g *idem.Guard, items iter.Seq[int], shape crew, observe func(batchEvent)) error {
	work := func(_ context.Context, n int) (string, error) {
		observe(batchEvent{"started", strconv.Itoa(n)})
		switch {
		case n%7 == 6:
			return "", errors.New("rejected")
		case n%50 == 49:
			return faultValue(n, directBytes), nil
		}
		return faultValue(n, 1+n*37%1200), nil
	}
	if shape.group > 1 {
		_, err := batch.RunGroups(ctx, g, "item", items, strconv.Itoa, shape.group, func(ctx context.Context, group []int) ([]batch.Result[string], error) {
			results := make([]batch.Result[string], len(group))
			for i, n := range group {
				results[i].Value, results[i].Err = work(ctx, n)
			}
			return results, nil
		}, batch.Workers(shape.workers))
		return err
	}
	_, err := batch.Run(ctx, g, "item", items, strconv.Itoa, work, batch.Workers(shape.workers), batch.OnItem(func(it batch.Item[int, string]) error {
		if it.Status == batch.Completed {
			observe(batchEvent{"done", it.Key.ID})
		}
		return nil
	}))
	return err
}

func numbers(from, to int) iter.Seq[int] {
	return func(yield func(int) bool) {
		for n := from; n < to && yield(n); {
			n++
		}
	}
}

// requireBatchSurvived checks a store against the events that preceded its crash. It returns the
// number of interrupted items.
func requireBatchSurvived(t *testing.T, path string, running int, events []batchEvent) (interrupted int) {
	t.Helper()
	s, err := idem.OpenBoltStore(t.Context(), path, crashConfig)
	require.NoError(t, err)
	states := make(map[string]idem.State)
	for rec, err := range s.Scan(t.Context(), idem.Query{Prefix: "item/"}) {
		require.NoError(t, err)
		if states[rec.Key.ID] = rec.State; rec.State == idem.Processing {
			interrupted++
		}
	}
	require.NoError(t, s.Close())
	require.LessOrEqual(t, interrupted, running)
	for _, e := range events {
		require.Contains(t, states, e.id, "it started before its claim was durable")
		if e.what == "done" {
			require.Equal(t, idem.Completed, states[e.id], "%s was reported before its outcome was durable", e.id)
		}
	}
	return interrupted
}

// TestTortureBatchRunCrashStates opens what a power cut may leave at each write and sync of a batch.
func TestTortureBatchRunCrashStates(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	for name, open := range fileGuards {
		for _, shape := range []crew{{1, 1}, {4, 1}, {4, 3}} {
			t.Run(fmt.Sprint(name, "/", shape), func(t *testing.T) {
				torture.Rounds(t, 1, func(t *testing.T, random *rand.Rand) {
					batchCrashRound(t, random, name == "OpenShared", open, shape)
				})
			})
		}
	}
}

func batchCrashRound(t *testing.T, random *rand.Rand, shared bool, open guardOpener, shape crew) {
	path := filepath.Join(hook.MemoryDir(t), "idem.db")
	require.NoError(t, openFault(t, path, idem.Internal.Visitor(idem.BoltConfig{})).Close())
	log, config := recordDisk(t, path, idem.BoltConfig{Grace: -1, SegmentBytes: hook.MinSegmentBytes})
	if hook.Of(&config).LogAfter = 8; shared {
		hook.Of(&config).Tap = log.tapShared
	}
	g, err := open(path, idem.WithBolt(config))
	require.NoError(t, err)
	var (
		mu      sync.Mutex
		events  []batchEvent
		moments []int // of the disk log, for each event
	)
	err = runObservedBatch(t.Context(), g, numbers(0, 120), shape, func(e batchEvent) {
		mu.Lock()
		defer mu.Unlock()
		events, moments = append(events, e), append(moments, log.now())
	})
	require.ErrorIs(t, err, batch.ErrIncomplete)
	require.NoError(t, g.Close())

	image := filepath.Join(hook.MemoryDir(t), "idem.db")
	seen, most := 0, 0
	log.crashes(func(c *crash) {
		for seen < len(events) && moments[seen] <= c.at+1 { // up to the next write or sync
			seen++
		}
		c.image(random).write(t, image)
		most = max(most, requireBatchSurvived(t, image, shape.workers*shape.group, events[:seen]))
	})
	require.Len(t, events, seen)
	require.Positive(t, most)
}

// TestTortureBatchRunKills kills a batch that never ends, before and after it has begun a journal.
func TestTortureBatchRunKills(t *testing.T) {
	if isFaultChild(t) {
		workers, err := strconv.Atoi(os.Getenv("IDEM_FAULT_WORKERS"))
		require.NoError(t, err)
		g, err := fileGuards[os.Getenv("IDEM_FAULT_OPEN")](os.Getenv("IDEM_FAULT_PATH"))
		require.NoError(t, err)
		t.Fatal(runObservedBatch(t.Context(), g, numbers(0, 1<<30), crew{workers, 1}, func(e batchEvent) { fmt.Println(e.what, e.id) }))
	}
	needs.Time(t)
	t.Parallel()
	torture.Rounds(t, 1, func(t *testing.T, random *rand.Rand) {
		for open := range fileGuards {
			interrupted := 0
			for range 25 {
				path, workers := faultPath(t), 1+7*random.IntN(2)
				events := killBatch(t, random, "IDEM_FAULT_PATH="+path, "IDEM_FAULT_OPEN="+open, fmt.Sprint("IDEM_FAULT_WORKERS=", workers))
				interrupted += requireBatchSurvived(t, path, workers, events)
			}
			require.Positive(t, interrupted)
		}
	})
}

// killBatch kills a child soon after a random event, and returns all of its events.
func killBatch(t *testing.T, random *rand.Rand, env ...string) (events []batchEvent) {
	cmd := faultChild(t, env...)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	require.NoError(t, cmd.Start())
	timer := time.AfterFunc(time.Minute, func() { _ = cmd.Process.Kill() }) // it may have exited
	defer timer.Stop()
	last := 1 + random.IntN(75*(1+9*random.IntN(2)))
	for lines := bufio.NewScanner(out); lines.Scan(); {
		what, id, _ := strings.Cut(lines.Text(), " ")
		if what != "started" && what != "done" {
			t.Errorf("child: %s", lines.Text())
		}
		if events = append(events, batchEvent{what, id}); len(events) == last {
			timer.Reset(time.Duration(random.IntN(2000)) * time.Microsecond)
		}
	}
	require.Error(t, cmd.Wait(), "the child ended by itself")
	require.Empty(t, stderr.String())
	require.GreaterOrEqual(t, len(events), last)
	return events
}
