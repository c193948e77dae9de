package outbox_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/outbox"
)

// corrupt replaces the last pair of a bucket with a changed one.
func corrupt(t *testing.T, s *idem.BoltStore, bucket string, change func(p idem.Pair)) {
	t.Helper()
	require.NoError(t, s.Update(t.Context(), func(tx *idem.Tx) (err error) {
		var p idem.Pair
		for p, err = range tx.Bucket(bucket).Range(nil, nil) {
			require.NoError(t, err)
		}
		changed := idem.Pair{Key: bytes.Clone(p.Key), Value: bytes.Clone(p.Value)}
		change(changed)
		return errors.Join(tx.Bucket(bucket).Delete(p.Key), tx.Bucket(bucket).Put(changed.Key, changed.Value))
	}))
	report, err := s.Check(t.Context())
	require.NoError(t, err)
	require.Equal(t, 1, report.Problems)
}

func flipPayload(p idem.Pair) { p.Value[bytes.Index(p.Value, []byte(`"p":"`))+5] ^= 1 }

func TestCorruptEventIsParked(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(idem.Pair){
		"payload":       flipPayload,
		"high number":   func(p idem.Pair) { p.Key[2] ^= 1 },
		"unused number": func(p idem.Pair) { binary.BigEndian.PutUint64(p.Key, 3) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, o := newOutbox(t)
				appendEvents(t, s, o, event("a", 1), event("b", 1))
				corrupt(t, s, "outbox", change)
				appendEvents(t, s, o, event("a", 2))
				p := newPublisher(3, nil)
				var log strings.Builder
				relay := start(t, o, p.publish, outbox.WithLogger(slog.NewTextHandler(&log, nil)))
				synctest.Wait()
				appendEvents(t, s, o, event("a", 3))
				<-p.done
				relay.stop(t)
				require.Equal(t, ids("a", 1, 3), p.seen)
				parked := parkedEvents(t, o)
				require.Len(t, parked, 1)
				require.Contains(t, parked[0].LastError, "checksum")
				require.Equal(t, 1, strings.Count(log.String(), "an event is parked"))
			})
		})
	}
}

// An event may be loaded, known only by its number, passed over, or not read yet. The relay must
// publish an intact copy or park the corrupt one, and never both.
func TestEventCorruptedWhileItWaits(t *testing.T) {
	t.Parallel()
	const aggregates, total = 4, 24
	for _, window := range []int{4, 16, 32, 256} {
		for victim := range total {
			t.Run(fmt.Sprintf("window=%d,event=%d", window, victim), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s, o := newOutbox(t)
					var events []outbox.Event
					var want []string
					for i := range total {
						events = append(events, event(fmt.Sprint(i%aggregates), i))
						want = append(want, events[i].ID)
					}
					appendEvents(t, s, o, events...)
					back := time.Now().Add(time.Minute)
					p := newPublisher(total, func(outbox.Event, int) error {
						if time.Now().Before(back) {
							return outbox.Unavailable(errors.New("no route"))
						}
						return nil
					})
					relay := start(t, o, p.publish, outbox.WithWorkers(4), outbox.WithWindow(window, 1<<20, 100, 3))
					synctest.Wait()
					corruptEvent(t, s, uint64(victim+1))
					time.Sleep(time.Hour)
					relay.stop(t)

					parked := parkedEvents(t, o)
					if len(parked) > 0 {
						require.Contains(t, string(parked[0].Event.Payload), want[victim])
						want = slices.Delete(want, victim, victim+1)
					}
					require.ElementsMatch(t, want, p.seen)
					require.Equal(t, outbox.Stats{Published: uint64(len(want)), Parked: uint64(total - len(want))}, stats(t, o))
				})
			})
		}
	}
}

func corruptEvent(t *testing.T, s *idem.BoltStore, number uint64) {
	t.Helper()
	require.NoError(t, s.Update(t.Context(), func(tx *idem.Tx) error {
		key := binary.BigEndian.AppendUint64(nil, number)
		value, err := tx.Bucket("outbox").Get(key)
		require.NoError(t, err)
		flipPayload(idem.Pair{Value: value})
		return tx.Bucket("outbox").Put(key, value)
	}))
}

func TestCorruptParkedEventIsNotRetried(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, o := newOutbox(t)
		appendEvents(t, s, o, event("a", 1))
		parkAll(t, o)
		corrupt(t, s, "outbox.parked", flipPayload)
		require.ErrorIs(t, o.Retry(t.Context(), "a-1"), outbox.ErrInvalidEvent)
		require.NoError(t, o.Drop(t.Context(), "a-1"))
	})
}

func TestCorruptRelayStateIsRecounted(t *testing.T) {
	t.Parallel()
	for waiting := range 2 {
		synctest.Test(t, func(t *testing.T) {
			s, o := newOutbox(t)
			appendEvents(t, s, o, event("a", 1), event("a", 2))
			parkAll(t, o)
			for range waiting {
				appendEvents(t, s, o, event("b", 1))
			}
			before := stats(t, o)
			corrupt(t, s, "outbox.relay", func(p idem.Pair) { p.Value[len(`{"l":`)] ^= 4 })
			before.Failed = 0
			require.Equal(t, before, stats(t, o))
			p := newPublisher(waiting+1, nil)
			relay := start(t, o, p.publish)
			synctest.Wait()
			appendEvents(t, s, o, event("c", 1))
			<-p.done
			relay.stop(t)
			require.Equal(t, outbox.Stats{Parked: 2, Published: uint64(waiting + 1)}, stats(t, o))
		})
	}
}
