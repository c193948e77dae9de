package history

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/testkit/needs"
)

const executed, replayed, interrupted, released, failed Kind = 1, 2, 5, 6, 7

// countFull counts everything that there is to count of a scope, so that it takes as much room as it can.
func countFull(h Hour, scope string) {
	for i := range kindNames {
		h.Count(Event{Kind: Kind(i + 1), Scope: scope, Count: 1 << 20, Rejection: "format"})
	}
	h.Count(Event{Kind: failed, Scope: scope, Count: 5 << 20, Failure: OtherFailures})
	for _, reason := range []string{"missing", "no-scope", "too-long", "charset", "format", "no-credentials"} {
		h.Count(Event{Kind: rejected, Scope: scope, Count: 1, Rejection: reason})
	}
	for i, bound := range Bounds() { // WithError allows 16 names of 64 bytes
		h.Count(Event{Kind: failed, Scope: scope, Count: 1, Ran: bound, Failure: strings.Repeat("n", 62) + fmt.Sprint(10+i%16)})
	}
}

// TestHourIsBounded: whatever arrives in scopes, an hour takes at most 6 KiB, the sum has everything, and the scopes that
// people look for stay.
func TestHourIsBounded(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	replay := func(h Hour, scope string) { h.Count(Event{Kind: replayed, Scope: scope, Count: 1}) }
	tests := map[string]struct {
		scope string
		count func(h Hour, scope string)
		kept  int
	}{
		"short scopes": {"%d", replay, hourScopes},
		"long scopes":  {"%0128d", replay, 30},
		"full scopes":  {"%0128d", countFull, 5},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := NewHour()
			h.Count(Event{Kind: executed, Scope: "busy", Count: 1 << 30})
			for i := range 10_000 {
				tt.count(h, fmt.Sprintf(tt.scope, i))
			}
			h.Count(Event{Kind: interrupted, Scope: "busy", Count: 7, Failure: OtherFailures})
			require.LessOrEqual(t, len(h.Scopes), countedScopes+1)

			enc := h.Encode()
			enc = Add(enc, enc)
			require.LessOrEqual(t, len(enc), 6<<10)
			stored, err := Decode(enc)
			require.NoError(t, err)
			require.Equal(t, tt.kept+1, len(stored.Scopes)) //nolint:testifylint // Len prints all
			require.EqualValues(t, uint64(2<<30), stored.Scopes["busy"].Events[executed])
			want, got := newCounts(), newCounts()
			for _, c := range h.Scopes {
				want.add(c)
				want.add(c)
			}
			for _, c := range stored.Scopes {
				got.add(c)
			}
			require.Equal(t, want.Events, got.Events)
			require.Equal(t, want.Rejected, got.Rejected)
			require.Equal(t, want.Ran, got.Ran)
			require.Equal(t, Total(want.Failures), Total(got.Failures))
		})
	}
}

// TestTroubleIsKept: among many scopes with the same traffic, those in which calls fail are the ones that have a name.
func TestTroubleIsKept(t *testing.T) {
	t.Parallel()
	h := NewHour()
	for i := range countedScopes {
		scope := fmt.Sprintf("tenant-%03d", i)
		h.Count(Event{Kind: executed, Scope: scope, Count: 20})
		if i%10 == 9 {
			h.Count(Event{Kind: released, Scope: scope, Count: 3, Failure: OtherFailures})
		}
	}
	stored, err := Decode(h.Encode())
	require.NoError(t, err)
	require.Empty(t, stored.Scopes[otherScopes].Failures)
}

// TestHourOfEarlierBuild: it counted all scopes together, in JSON.
func TestHourOfEarlierBuild(t *testing.T) {
	t.Parallel()
	stored := []byte(`{"executed":5,"rejected":2,"rejected:charset":2,"of-a-later-build":1}`)
	h := NewHour()
	h.Count(Event{Kind: executed, Scope: "order", Count: 1})
	sum, err := Decode(Add(stored, h.Encode()))
	require.NoError(t, err)
	require.Equal(t, map[Kind]uint64{executed: 1}, sum.Scopes["order"].Events)
	require.Equal(t, map[Kind]uint64{executed: 5, rejected: 2}, sum.Scopes[otherScopes].Events)
	require.Equal(t, map[string]uint64{"charset": 2}, sum.Scopes[otherScopes].Rejected)
}

// TestStoredHour has the stored form byte by byte: files of this build will be read by later ones.
func TestStoredHour(t *testing.T) {
	t.Parallel()
	stored := "\x01" + "\x05order" + "\x02\x01\xac\x02\x07\x01" + "\x00" + "\x01\x07timeout\x01" + "\x01\x32\xad\x02" +
		"\x01*" + "\x01\x0a\x02" + "\x01\x07charset\x02" + "\x00" + "\x00"
	h, err := Decode([]byte(stored))
	require.NoError(t, err)
	require.Equal(t, map[string]Counts{
		"order": {
			Events: map[Kind]uint64{executed: 300, failed: 1}, Rejected: map[string]uint64{},
			Failures: map[string]uint64{"timeout": 1}, Ran: map[time.Duration]uint64{time.Second: 301},
		},
		otherScopes: {
			Events: map[Kind]uint64{rejected: 2}, Rejected: map[string]uint64{"charset": 2},
			Failures: map[string]uint64{}, Ran: map[time.Duration]uint64{},
		},
	}, h.Scopes)
	require.Equal(t, stored, string(h.Encode()))
}

// FuzzDecodeHour: garbage is an error, never a panic, and what is accepted can be stored again.
func FuzzDecodeHour(f *testing.F) {
	h := NewHour()
	countFull(h, "order")
	f.Add(h.Encode())
	f.Add([]byte(`{"executed":5}`))
	f.Add([]byte{hourFormat, 1, '*', 1, 200, 1})
	f.Fuzz(func(t *testing.T, enc []byte) {
		h, err := Decode(enc)
		if err != nil {
			require.True(t, errors.Is(err, storage.ErrCorrupt) || errors.Is(err, storage.ErrFormat), "%v", err)
			return
		}
		_, err = Decode(h.Encode())
		require.NoError(t, err)
	})
}
