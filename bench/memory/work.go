package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/bench/internal/aged"
)

const (
	path        = "store.db"
	polledItems = 60_000
	smallResult = 100
)

// smallSettings are those that docs/edge.md advises.
var smallSettings = idem.BoltConfig{Grace: -1, CacheBytes: 4 << 20, SegmentBytes: 1 << 20}

// work runs one step on the store in the current directory.
func work(step string) error {
	ctx := context.Background()
	switch {
	case oldStores[step] != nil:
		return writeOld(ctx, oldStores[step]())
	case step == "restart":
		return restart(ctx, 100_000)
	case step == "restart-late":
		later(aged.Year+31*24*time.Hour, func() error { return restart(ctx, 1) })
		return nil
	}
	return withoutJanitor(ctx, step)
}

// withoutJanitor runs a step in which nothing else expires records.
func withoutJanitor(ctx context.Context, step string) error {
	config := idem.BoltConfig{Grace: -1}
	if strings.HasSuffix(step, "-small") {
		config = smallSettings
	}
	store, err := idem.OpenBoltStore(ctx, path, config)
	if err != nil {
		return err
	}
	g, err := idem.New(store)
	if err != nil {
		return err
	}
	large := results{suffix: "large", count: *count, size: *size, callers: 1}
	switch step {
	case "open":
	case "poll", "poll-small":
		for range 5 {
			err = errors.Join(err, results{count: polledItems, size: smallResult, callers: 8}.store(ctx, g))
		}
	case "replay-small":
		err = replayAll(ctx, g)
	case "store":
		err = large.store(ctx, g)
	case "store-concurrently":
		large.callers = 32
		err = large.store(ctx, g)
	case "store-expiring":
		large.halfExpire = true
		err = large.store(ctx, g)
		time.Sleep(2 * time.Second)
	case "crash": // leaves a small neighbour of each large result in the journal
		return results{suffix: "small", count: *count, size: smallResult, callers: 1}.store(ctx, g)
	case "expire":
		err = expire(ctx, store)
	case "compact":
		expired := expire(ctx, store)
		_, err = store.Compact(ctx, nil)
		err = errors.Join(expired, err)
	case "compact-small":
		err = results{suffix: "new", count: 10_000, size: smallResult, callers: 8}.store(ctx, g)
		if err == nil {
			_, err = store.Compact(ctx, nil)
		}
	default:
		err = fmt.Errorf("unknown step %q", step)
	}
	return errors.Join(err, g.Close(), store.Close())
}

// replayAll replays every key twelve times, across several saves of its counts, so that all become
// hot and fill the cache.
func replayAll(ctx context.Context, g *idem.Guard) (err error) {
	const groups, calls = 60, 13
	for newest := range groups {
		for group := max(0, newest-calls+1); group <= newest; group++ {
			keys := results{suffix: strconv.Itoa(group), count: 250, size: smallResult, callers: 8}
			err = errors.Join(err, keys.store(ctx, g))
		}
		time.Sleep(time.Second)
	}
	return err
}

func expire(ctx context.Context, store idem.Store) error {
	for {
		removed, err := store.Expire(ctx, 256)
		if removed == 0 || err != nil {
			return err
		}
	}
}

// results describes the calls of a step.
type results struct {
	suffix               string // of their keys
	count, size, callers int
	halfExpire           bool // after a second
}

func (r results) store(ctx context.Context, g *idem.Guard) error {
	var callers sync.WaitGroup
	errs := make([]error, r.callers)
	for caller := range r.callers {
		callers.Go(func() {
			for i := caller; i < r.count && errs[caller] == nil; i += r.callers {
				errs[caller] = r.call(ctx, g, uint64(i))
			}
		})
	}
	callers.Wait()
	return errors.Join(errs...)
}

func (r results) call(ctx context.Context, g *idem.Guard, n uint64) error {
	retention := time.Hour
	if r.halfExpire && n%2 == 0 {
		retention = time.Second
	}
	if !*ordered {
		n *= 0x9e3779b97f4a7c15
	}
	key := idem.Key{Scope: "item", ID: fmt.Sprintf("%016x%s", n, r.suffix)}
	result := func(context.Context, *idem.Attempt) ([]byte, error) { return make([]byte, r.size), nil }
	_, err := idem.Do(ctx, g, key, nil, result, idem.WithRetention(retention))
	return err
}
