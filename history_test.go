package idem

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// countFull counts everything that there is to count of a scope, so that it takes as much room as it can.
func countFull(h hourCounts, scope string) {
	count := func(e Event) {
		e.Key = Key{Scope: scope, ID: "x"}
		h.record(&e)
	}
	for _, kind := range EventKinds() {
		count(Event{Kind: kind, Count: 1 << 20, Reason: RejectFormat})
	}
	for _, reason := range RejectReasons() {
		count(Event{Kind: EventRejected, Reason: reason})
	}
	for i, bound := range DurationBounds() {
		name := strings.Repeat("n", maxErrorNameBytes-2) + fmt.Sprint(10+i%maxErrorNames)
		count(Event{Kind: EventFailed, Ran: bound, Err: &FailedError{Record: Record{ErrorNames: []string{name}}}})
	}
}

// TestHourIsBounded: whatever arrives in scopes, an hour takes at most 6 KiB, the sum has everything, and the scopes that
// people look for stay.
func TestHourIsBounded(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	replayed := func(h hourCounts, scope string) { h.record(&Event{Kind: EventReplayed, Key: Key{Scope: scope}}) }
	tests := map[string]struct {
		scope string
		count func(h hourCounts, scope string)
		kept  int
	}{
		"short scopes": {"%d", replayed, hourScopes},
		"long scopes":  {"%0128d", replayed, 30},
		"full scopes":  {"%0128d", countFull, 5},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := make(hourCounts)
			h.record(&Event{Kind: EventExecuted, Key: Key{Scope: "busy"}, Count: 1 << 30})
			for i := range 10_000 {
				tt.count(h, fmt.Sprintf(tt.scope, i))
			}
			h.record(&Event{Kind: EventInterrupted, Key: Key{Scope: "busy"}, Count: 7})
			require.LessOrEqual(t, len(h), countedScopes+1)

			enc := h.encode()
			enc = (&eventCounts{}).AddHour(enc, enc)
			require.LessOrEqual(t, len(enc), 6<<10)
			stored, err := decodeHour(enc)
			require.NoError(t, err)
			require.Equal(t, tt.kept+1, len(stored)) //nolint:testifylint // Len prints all
			require.EqualValues(t, uint64(2<<30), stored["busy"].Events[EventExecuted])
			want, got := newCallCounts(), newCallCounts()
			for _, c := range h {
				want.Add(c)
				want.Add(c)
			}
			for _, c := range stored {
				got.Add(c)
			}
			require.Equal(t, want.Events, got.Events)
			require.Equal(t, want.Rejected, got.Rejected)
			require.Equal(t, want.Ran, got.Ran)
			require.Equal(t, sumOf(want.Failures), sumOf(got.Failures))
		})
	}
}

func sumOf(counts map[string]uint64) (sum uint64) {
	for _, n := range counts {
		sum += n
	}
	return sum
}

// TestTroubleIsKept: among many scopes with the same traffic, those in which calls fail are the ones that have a name.
func TestTroubleIsKept(t *testing.T) {
	t.Parallel()
	h := make(hourCounts)
	for i := range countedScopes {
		scope := Key{Scope: fmt.Sprintf("tenant-%03d", i)}
		h.record(&Event{Kind: EventExecuted, Key: scope, Count: 20})
		if i%10 == 9 {
			h.record(&Event{Kind: EventReleased, Key: scope, Count: 3})
		}
	}
	stored, err := decodeHour(h.encode())
	require.NoError(t, err)
	require.Zero(t, stored[OtherScopes].Failed())
}

// TestHourOfEarlierBuild: it counted all scopes together, in JSON.
func TestHourOfEarlierBuild(t *testing.T) {
	t.Parallel()
	stored := []byte(`{"executed":5,"rejected":2,"rejected:charset":2,"of-a-later-build":1}`)
	h := make(hourCounts)
	h.record(&Event{Kind: EventExecuted, Key: Key{Scope: "order"}})
	sum, err := decodeHour((&eventCounts{}).AddHour(stored, h.encode()))
	require.NoError(t, err)
	require.Equal(t, map[EventKind]uint64{EventExecuted: 1}, sum["order"].Events)
	require.Equal(t, map[EventKind]uint64{EventExecuted: 5, EventRejected: 2}, sum[OtherScopes].Events)
	require.Equal(t, map[RejectReason]uint64{RejectCharset: 2}, sum[OtherScopes].Rejected)
}

// TestStoredHour has the stored form byte by byte: files of this build will be read by later ones.
func TestStoredHour(t *testing.T) {
	t.Parallel()
	stored := "\x01" + "\x05order" + "\x02\x01\xac\x02\x07\x01" + "\x00" + "\x01\x07timeout\x01" + "\x01\x32\xad\x02" +
		"\x01*" + "\x01\x0a\x02" + "\x01\x07charset\x02" + "\x00" + "\x00"
	h, err := decodeHour([]byte(stored))
	require.NoError(t, err)
	require.Equal(t, hourCounts{
		"order": {
			Events: map[EventKind]uint64{EventExecuted: 300, EventFailed: 1}, Rejected: map[RejectReason]uint64{},
			Failures: map[string]uint64{"timeout": 1}, Ran: Durations{time.Second: 301},
		},
		OtherScopes: {
			Events: map[EventKind]uint64{EventRejected: 2}, Rejected: map[RejectReason]uint64{RejectCharset: 2},
			Failures: map[string]uint64{}, Ran: Durations{},
		},
	}, h)
	require.Equal(t, stored, string(h.encode()))
}

// FuzzDecodeHour: garbage is an error, never a panic, and what is accepted can be stored again.
func FuzzDecodeHour(f *testing.F) {
	h := make(hourCounts)
	countFull(h, "order")
	f.Add(h.encode())
	f.Add([]byte(`{"executed":5}`))
	f.Add([]byte{hourFormat, 1, '*', 1, 200, 1})
	f.Fuzz(func(t *testing.T, enc []byte) {
		h, err := decodeHour(enc)
		if err != nil {
			require.True(t, errors.Is(err, ErrCorrupt) || errors.Is(err, ErrFormat), "%v", err)
			return
		}
		_, err = decodeHour(h.encode())
		require.NoError(t, err)
	})
}

func TestDurationBounds(t *testing.T) {
	t.Parallel()
	bounds := DurationBounds()
	require.Equal(t, 10*time.Microsecond, bounds[0])
	require.Equal(t, 100_000*time.Second, bounds[len(bounds)-1])
	for _, limit := range []time.Duration{time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond, 5 * time.Second} {
		require.Contains(t, bounds, limit)
	}
	for i, bound := range bounds {
		require.Equal(t, i, durationBucket(bound))
		require.Equal(t, min(i+1, len(bounds)-1), durationBucket(bound+1))
		if i > 0 {
			require.InDelta(t, 1.26, float64(bound)/float64(bounds[i-1]), 0.025)
		}
	}
}

func TestPercentiles(t *testing.T) {
	t.Parallel()
	d := make(Durations)
	require.Zero(t, d.Percentile(0.5))
	for i := range 100 {
		d.Add(time.Duration(i+1) * time.Millisecond)
	}
	d.Add(365 * 24 * time.Hour)
	require.EqualValues(t, 101, d.Count())
	for p, want := range map[float64]time.Duration{0: time.Millisecond, 0.5: 63 * time.Millisecond, 0.95: 100 * time.Millisecond, 1: 100_000 * time.Second} {
		require.Equal(t, want, d.Percentile(p), "%v", p)
	}
}

// TestHistoryOfQuietService: calls count at once, although nothing is written after them.
func TestHistoryOfQuietService(t *testing.T) {
	t.Parallel()
	g, err := Open(filepath.Join(t.TempDir(), "idem.db"))
	require.NoError(t, err)
	defer g.Close()
	for range 3 {
		_, err := Do(t.Context(), g, Key{Scope: "order", ID: "7"}, nil, func(context.Context, *Attempt) (string, error) { return "made", nil })
		require.NoError(t, err)
	}
	hours, err := g.Store().(*BoltStore).History(t.Context())
	require.NoError(t, err)
	total := newCallCounts()
	for _, h := range hours {
		total.Add(h.CallCounts)
	}
	require.EqualValues(t, 1, total.Events[EventExecuted])
	require.EqualValues(t, 2, total.Events[EventReplayed])
}
