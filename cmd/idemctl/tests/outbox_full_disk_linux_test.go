package tests

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/volume"
	"github.com/idembolt/idem/outbox"
)

// scatteredIDs is a stride that makes the order of ids differ from that of commits.
const scatteredIDs = 0x9e3779b9

// till is a program with an outbox on a small volume. Time is simulated.
type till struct {
	*shop
	disk    *volume.Volume // nil on tmpfs
	guard   *idem.Guard
	store   *idem.BoltStore
	events  *outbox.Outbox
	sold    []string // ids in commit order
	stride  uint32   // from one id to the next
	failure string   // why the receiver rejects an event

	mu        sync.Mutex
	published []string
}

func onSmallVolumes(t *testing.T, test func(*testing.T, *till)) {
	needs.Time(t)
	t.Parallel()
	for _, system := range []string{"tmpfs", "ext4"} {
		t.Run(system, func(t *testing.T) {
			dir := filepath.Join(needs.SocketDir(t), "disk")
			p := till{stride: 1, failure: strings.Repeat("an error page ", 100)}
			if system == "ext4" {
				p.disk = volume.Mount(t, system, dir, 4<<20)
			} else {
				volume.Mount(t, system, dir, 900<<10)
			}
			synctest.Test(t, func(t *testing.T) {
				p.shop = &shop{t: t, dir: dir}
				p.open()
				defer func() { _ = p.guard.Close() }()
				test(t, &p)
				p.operate(0, "check")
			})
		})
	}
}

func (p *till) open() {
	guard, err := idem.Open(filepath.Join(p.dir, "idem.db"))
	require.NoError(p.t, err)
	p.guard = guard
	p.store, err = p.guard.BoltStore()
	require.NoError(p.t, err)
	p.events, err = outbox.New(p.store)
	require.NoError(p.t, err)
}

// operate runs idemctl while the program is stopped.
func (p *till) operate(code int, args ...string) {
	p.t.Helper()
	require.NoError(p.t, p.guard.Close())
	defer p.open()
	p.exits(code, args...)
}

// sell appends events to several aggregates in turn.
func (p *till) sell(count, aggregates int) error {
	var events []outbox.Event
	ids := p.sold
	for range count {
		id := fmt.Sprintf("%08x", uint32(len(ids))*p.stride)
		events = append(events, outbox.Event{
			ID: id, AggregateType: "sale", AggregateID: fmt.Sprint(len(ids) % aggregates), Type: "Sold", Payload: make([]byte, 170),
		})
		ids = append(ids, id)
	}
	err := p.store.Update(p.t.Context(), func(tx *idem.Tx) error { return p.events.Append(tx, events...) })
	if err == nil {
		p.sold = ids
	}
	return err
}

func untilFull(t *testing.T, write func() error) {
	err := write()
	for err == nil {
		err = write()
	}
	require.ErrorIs(t, err, idem.ErrFull)
}

// fill appends events until the volume is full, and then takes the room for even the smallest pair.
func (p *till) fill(aggregates int) {
	untilFull(p.t, func() error { return p.sell(32, aggregates) })
	untilFull(p.t, func() error { return p.sell(1, aggregates) })
	n := 0
	untilFull(p.t, func() error {
		n++
		return p.store.Update(p.t.Context(), func(tx *idem.Tx) error { return tx.Bucket("log").Put(fmt.Append(nil, n), []byte("x")) })
	})
}

// relay publishes for a while. The receiver rejects some events.
func (p *till) relay(d time.Duration, rejects func(outbox.Event) bool, opts ...outbox.RelayOption) error {
	ctx, stop := context.WithTimeout(p.t.Context(), d)
	defer stop()
	relay, err := outbox.NewRelay(p.events, func(_ context.Context, e outbox.Event) error {
		if rejects(e) {
			return errors.New(p.failure)
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		p.published = append(p.published, e.ID)
		return nil
	}, opts...)
	require.NoError(p.t, err)
	return relay.Run(ctx)
}

func noEvent(outbox.Event) bool    { return false }
func everyEvent(outbox.Event) bool { return true }

// stats returns the outbox's counters, which must agree with its contents.
func (p *till) stats() outbox.Stats {
	stats, err := p.events.Stats(p.t.Context())
	require.NoError(p.t, err)
	waiting, err := p.events.List(p.t.Context(), 0, len(p.sold))
	require.NoError(p.t, err)
	require.EqualValues(p.t, len(waiting), stats.Depth)
	require.EqualValues(p.t, len(p.parked()), stats.Parked)
	require.EqualValues(p.t, len(p.published), stats.Published)
	return stats
}

func (p *till) parked() []outbox.Entry {
	parked, err := p.events.ListParked(p.t.Context(), outbox.Entry{}, len(p.sold))
	require.NoError(p.t, err)
	return parked
}

func (p *till) drain() {
	require.NoError(p.t, p.relay(time.Minute, noEvent))
	require.Zero(p.t, p.stats().Depth)
}

func TestFullOutboxDrainsAfterARestart(t *testing.T) {
	onSmallVolumes(t, func(t *testing.T, p *till) {
		p.fill(1)
		require.NoError(t, p.guard.Close())
		_, advice, _ := p.run("doctor")
		p.open()
		p.drain()
		require.Equal(t, p.sold, p.published)
		require.NoError(t, p.sell(1, 1))
		require.Contains(t, advice, "Unpublished events take")
	})
}

// The relay loses its store during a publish, on ext4 by a power cut. It does so twice, because
// only the second relay announces what it publishes.
func TestFullOutboxDrainsAfterACrash(t *testing.T) {
	onSmallVolumes(t, func(t *testing.T, p *till) {
		p.fill(8)
		for range 2 {
			crash := sync.OnceFunc(func() {
				if p.disk != nil {
					p.disk.CutPower(t)
				}
				_ = p.guard.Close() // it fails after a cut
			})
			require.Error(t, p.relay(time.Minute, func(outbox.Event) bool { crash(); return true }))
			if p.disk != nil {
				p.disk.Reboot(t)
			}
			p.open()
		}
		p.drain()
		require.ElementsMatch(t, p.sold, p.published)
		require.NotZero(t, p.stats().Failed)
	})
}

func TestFullOutboxParksInShortRuns(t *testing.T) {
	onSmallVolumes(t, func(t *testing.T, p *till) {
		p.fill(1)
		first := func(e outbox.Event) bool { return e.ID == p.sold[0] }
		for range outbox.DefaultMaxAttempts {
			require.NoError(t, p.relay(time.Millisecond, first, outbox.WithMaxAttempts(outbox.DefaultMaxAttempts)))
		}
		require.EqualValues(t, 1, p.stats().Parked)
		require.Equal(t, p.sold[1:], p.published)
	})
}

// Reads keep the relay's commits from reusing pages, and end while the relay waits for space. Each
// commit needs a separate read, because bbolt reuses the pages that no read can see.
func TestFullOutboxMarksWhenItStops(t *testing.T) {
	onSmallVolumes(t, func(t *testing.T, p *till) {
		p.fill(1)
		readsEnd := time.Now().Add(time.Minute - time.Second)
		read := func(*idem.Tx) error {
			time.Sleep(time.Until(readsEnd))
			return nil
		}
		var reads sync.WaitGroup
		whileReading := func(outbox.Event) bool {
			reads.Go(func() { assert.NoError(t, p.store.View(t.Context(), read)) })
			time.Sleep(time.Millisecond)
			return false
		}
		var log bytes.Buffer
		logger := outbox.WithLogger(slog.NewTextHandler(&log, nil))
		err := p.relay(time.Minute, whileReading, logger, outbox.WithBackoff(time.Hour, time.Hour))
		reads.Wait()
		require.NoError(t, err)
		require.Contains(t, log.String(), "waits for space")
		p.drain()
		require.Equal(t, p.sold, p.published)
	})
}

func TestFullOutboxRemovesScatteredEvents(t *testing.T) {
	onSmallVolumes(t, func(t *testing.T, p *till) {
		p.fill(4)
		others := func(e outbox.Event) bool { return e.AggregateID != "0" }
		require.NoError(t, p.relay(time.Minute, others, outbox.WithWorkers(1)))
		require.EqualValues(t, (len(p.sold)+3)/4, p.stats().Published)
		p.drain()
		require.ElementsMatch(t, p.sold, p.published)
	})
}

func TestFullOutboxDropAndRetry(t *testing.T) {
	onSmallVolumes(t, func(t *testing.T, p *till) {
		const parked = 30
		p.stride = scatteredIDs
		require.NoError(t, p.sell(parked, 1))
		require.NoError(t, p.relay(time.Minute, everyEvent, outbox.WithMaxAttempts(1)))
		for _, args := range [][]string{{"drop", p.sold[0], "--yes"}, {"retry", p.sold[1]}, {"retry", "--all"}} {
			p.fill(1)
			p.operate(0, append([]string{"outbox"}, args...)...)
		}
		p.drain()
		require.ElementsMatch(t, p.sold[1:], p.published)
		require.Equal(t, p.sold[2:parked], p.published[len(p.published)-parked+2:])
	})
}

// pay runs a function during a payment, whose large result must then be recorded.
func (p *till) pay(meanwhile func()) {
	_, err := idem.Do(p.t.Context(), p.guard, idem.Key{Scope: "pay", ID: "1"}, nil, func(context.Context, *idem.Attempt) ([]byte, error) {
		meanwhile()
		return make([]byte, 40_000), nil
	})
	require.NoError(p.t, err)
}

// Both kinds of housekeeping continue until they are rejected. Moving every fourth pair empties no
// page, so it takes space although the buckets do not grow.
func TestFullVolumeKeepsRoomAfterHousekeeping(t *testing.T) {
	for name, moves := range map[string]bool{"adding": false, "moving": true} {
		t.Run(name, func(t *testing.T) {
			onSmallVolumes(t, func(t *testing.T, p *till) {
				key, value := func(n int) []byte { return fmt.Appendf(nil, "%08d", n) }, make([]byte, 200)
				p.pay(func() {
					pairs := 0
					untilFull(t, func() error {
						return p.store.Update(t.Context(), func(tx *idem.Tx) (err error) {
							for range 32 {
								err = errors.Join(err, tx.Bucket("from").Put(key(pairs), value))
								pairs++
							}
							return err
						})
					})
					n := 0
					untilFull(t, func() error {
						n += 4
						return p.store.Update(rules.Housekeeping(t.Context()), func(tx *idem.Tx) (err error) {
							if moves {
								err = tx.Bucket("from").Delete(key(n))
							}
							return errors.Join(err, tx.Bucket("to").Put(key(n), value))
						})
					})
				})
			})
		})
	}
}

// Retrying scattered ids fills new pages long before it empties any.
func TestFullOutboxRetriesLeaveRoomForOutcomes(t *testing.T) {
	onSmallVolumes(t, func(t *testing.T, p *till) {
		p.stride, p.failure = scatteredIDs, "no"
		p.pay(func() {
			untilFull(t, func() error { // a parked event takes more room than a waiting one
				require.NoError(t, p.relay(time.Second, everyEvent, outbox.WithMaxAttempts(1)))
				return p.sell(128, 64)
			})
			p.fill(64)
			for _, id := range p.sold {
				if err := p.events.Retry(t.Context(), id); err != nil && !errors.Is(err, outbox.ErrNotParked) {
					require.ErrorIs(t, err, idem.ErrFull)
					break
				}
			}
		})
		if p.disk != nil { // the smaller backlog on tmpfs may fit
			require.Contains(t, p.retryAll(), "then repeat this command")
		}
		p.drain()
		for parked := p.stats().Parked; parked > 0; parked = p.stats().Parked {
			p.retryAll()
			p.drain()
			require.Less(t, p.stats().Parked, parked)
		}
		require.ElementsMatch(t, p.sold, p.published)
	})
}

// retryAll requeues as many events as fit, and returns idemctl's messages.
func (p *till) retryAll() string {
	require.NoError(p.t, p.guard.Close())
	defer p.open()
	_, _, messages := p.run("outbox", "retry", "--all")
	return messages
}

func TestFullOutboxParkingLeavesRoomForOutcomes(t *testing.T) {
	onSmallVolumes(t, func(t *testing.T, p *till) {
		var log bytes.Buffer
		logger := outbox.WithLogger(slog.NewTextHandler(&log, nil))
		p.pay(func() {
			p.fill(1)
			require.NoError(t, p.relay(time.Second, everyEvent, outbox.WithMaxAttempts(1), logger))
			require.NotZero(t, p.stats().Parked)
		})
		require.Contains(t, log.String(), "no space to record failures or park events")

		// Events that could not be parked are published when the receiver recovers, and a corrupt one
		// never is.
		require.NoError(t, p.store.Update(rules.Housekeeping(t.Context()), func(tx *idem.Tx) error {
			for pair, err := range tx.Bucket("outbox").Range(nil, nil) {
				p.sold = slices.DeleteFunc(p.sold, func(id string) bool { return bytes.Contains(pair.Value, []byte(`"id":"`+id)) })
				return errors.Join(err, tx.Bucket("outbox").Put(pair.Key, make([]byte, len(pair.Value))))
			}
			return nil
		}))
		recovery := time.Now().Add(time.Minute)
		broken := func(e outbox.Event) bool { return e.Type == "Sold" && time.Now().Before(recovery) }
		require.NoError(t, p.relay(time.Hour, broken, outbox.WithMaxAttempts(1)))
		require.Zero(t, p.stats().Depth)
		p.operate(5, "outbox", "retry", "--all")
		p.drain()
		require.ElementsMatch(t, p.sold, p.published)
	})
}
