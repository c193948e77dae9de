package format

import (
	"encoding/binary"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/storage"
)

// What is read here lies in files that anybody may have damaged: garbage is an error, never a
// panic, and what is accepted means the same when it is written again.

var (
	codecNow   = clock.FromMicros(1_800_000_000_000_000)
	codecState = State{Version: 7, Items: 3, Bytes: 300, Flushed: 9, Time: clock.State{
		Now: codecNow, ServedUntil: codecNow.Add(-time.Minute),
		Downtimes: []clock.Span{{From: codecNow.Add(-time.Hour), To: codecNow.Add(-time.Minute)}},
	}}
	codecCensus = Census{60_000_000: {1, 100}, 120_000_000: {-2, -200}}
	codecCounts = Counts{
		Keys:  map[string][]byte{"scope/id": {0, 1, 0xFF}},
		Hours: map[int64]HourCounts{500_000: HourCounts("\x01counts")},
	}
)

// TestStateOfEarlierBuilds: the first one had no log, and so no generation at 40.
func TestStateOfEarlierBuilds(t *testing.T) {
	t.Parallel()
	stored := codecState.Encode()
	require.Len(t, stored, 48+16)
	got, err := DecodeState(stored)
	require.NoError(t, err)
	require.Equal(t, codecState, got)

	withoutLog := append(stored[:40:40], stored[48:]...)
	want := codecState
	want.Flushed = 0
	for downtimes := range 2 {
		want.Time.Downtimes = codecState.Time.Downtimes[:downtimes:downtimes]
		if downtimes == 0 {
			want.Time.Downtimes = nil
		}
		got, err = DecodeState(withoutLog[:40+16*downtimes])
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	for n := range len(stored) {
		if n != 40 && n != 48 && n != 40+16 {
			_, err := DecodeState(stored[:n])
			require.ErrorIs(t, err, storage.ErrCorrupt, "%d bytes", n)
		}
	}
}

// TestBatchStateOfEarlierBuild: it wrote no census, and the counts of an hour as an object.
func TestBatchStateOfEarlierBuild(t *testing.T) {
	t.Parallel()
	earlier := Counts{Hours: map[int64]HourCounts{500_000: HourCounts(`{"executed":2}`)}}
	stored := binary.BigEndian.AppendUint64(nil, 6)
	stored = binary.BigEndian.AppendUint32(stored, uint32(len(codecState.Encode())))
	stored = append(stored, codecState.Encode()...)
	for _, counts := range []Counts{{}, earlier} {
		if !counts.Empty() {
			stored = append(stored, `{"hours":{"500000":{"executed":2}}}`...)
		}
		file, s, c, got, err := DecodeBatchState(stored)
		require.NoError(t, err)
		require.EqualValues(t, 6, file)
		require.Equal(t, codecState, s)
		require.Empty(t, c)
		require.Equal(t, counts, got)
	}
}

// TestCutBatchState: what lacks its end is damaged, wherever it was cut.
func TestCutBatchState(t *testing.T) {
	t.Parallel()
	stored := EncodeBatchState(6, codecState, codecCensus, Counts{})
	for n := range len(stored) {
		_, _, _, _, err := DecodeBatchState(stored[:n])
		require.ErrorIs(t, err, storage.ErrCorrupt, "%d bytes", n)
	}
}

func FuzzDecodeState(f *testing.F) {
	f.Add([]byte{})
	f.Add(codecState.Encode())
	f.Add(State{}.Encode())
	f.Add(codecState.Encode()[:40])
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := DecodeState(b)
		if err != nil {
			require.ErrorIs(t, err, storage.ErrCorrupt)
			return
		}
		again, err := DecodeState(s.Encode())
		require.NoError(t, err)
		require.Equal(t, s, again)
	})
}

func FuzzDecodeBatchState(f *testing.F) {
	f.Add([]byte{})
	for _, counts := range []Counts{{}, codecCounts} {
		stored := EncodeBatchState(6, codecState, codecCensus, counts)
		file, s, c, got, err := DecodeBatchState(stored)
		require.NoError(f, err)
		require.EqualValues(f, 6, file)
		require.Equal(f, codecState, s)
		require.Equal(f, codecCensus, c)
		require.Equal(f, counts, got)
		f.Add(stored)
		f.Add(stored[:12+64+30]) // within the census
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		file, s, c, counts, err := DecodeBatchState(b)
		if err != nil {
			require.ErrorIs(t, err, storage.ErrCorrupt)
			return
		}
		if c == nil {
			c = Census{}
		}
		fileAgain, sAgain, cAgain, _, err := DecodeBatchState(EncodeBatchState(file, s, c, counts))
		require.NoError(t, err)
		require.Equal(t, file, fileAgain)
		require.Equal(t, s, sAgain)
		require.Equal(t, c, cAgain)
	})
}

func FuzzDecodeDue(f *testing.F) {
	f.Add([]byte{})
	f.Add(Due{1_800_000_000_000_000, []byte("scope/id")}.Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		d, err := DecodeDue(b)
		if err != nil {
			require.ErrorIs(t, err, storage.ErrCorrupt)
			return
		}
		require.Equal(t, b, d.Encode())
	})
}
