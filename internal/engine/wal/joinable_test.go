package wal

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// newUnsyncedJournal returns a journal with three batches of one sector. If it is shared, none of them
// has been synced, so a crash may tear any.
func newUnsyncedJournal(t *testing.T, shared bool) *testLog {
	t.Helper()
	l := &testLog{
		path:   filepath.Join(t.TempDir(), "test-wal"),
		config: Config{Store: [16]byte{1, 2, 3}, SegmentBytes: testSegment, Shared: shared},
	}
	l.config.Sync = func(*os.File) error { return nil }
	var err error
	l.Log, err = Create(l.path, l.config, 0)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, l.Close()) })
	for range 3 {
		l.add(t, 1)
	}
	return l
}

// A sharer may append only to a shared journal that holds nothing but the batches it has read.
// Elsewhere, its batch could revive one that a crash has dropped, or be lost in the next recovery.
func TestWhichJournalsAreJoinable(t *testing.T) {
	t.Parallel()
	zeroBatch := func(n int) func([]byte) {
		return func(segments []byte) { clear(segments[n*sectorSize:][:sectorSize]) }
	}
	for _, tt := range []struct {
		name     string
		private  bool
		change   func(segments []byte)
		flushed  uint64
		batches  int
		joinable bool
	}{
		{name: "whole", batches: 3, joinable: true},
		{name: "empty", change: func(segments []byte) { clear(segments) }, joinable: true},
		{name: "without its last batch", change: zeroBatch(2), batches: 2, joinable: true},
		{name: "of a service", private: true, batches: 3},
		{name: "flushed already", flushed: 1},
		{name: "a batch behind a lost first one", change: zeroBatch(0)},
		{name: "a batch behind a lost later one", change: zeroBatch(1), batches: 1},
		{name: "a torn last batch", batches: 2, change: func(segments []byte) {
			segments[2*sectorSize+batchHeaderSize] ^= 1
		}},
		{name: "data in the second segment", batches: 3, change: func(segments []byte) {
			segments[testSegment] = 1
		}},
		{name: "batches in the second segment", batches: 3, change: func(segments []byte) {
			copy(segments[testSegment:], segments[:testSegment])
			clear(segments[:testSegment])
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l := newUnsyncedJournal(t, !tt.private)
			if tt.change != nil {
				content := l.content(t)
				tt.change(content[headerSize:])
				l.put(t, content)
			}
			for _, readOnly := range []bool{false, true} {
				l.config.ReadOnly = readOnly
				got, err := l.read(tt.flushed)
				require.NoError(t, err)
				requireBatches(t, l.appended[:tt.batches], got.Batches)
				require.Equal(t, tt.joinable, got.Joinable, "read-only: %t", readOnly)
			}
		})
	}
}

// Nobody may act on batches that a power failure could still take away.
func TestReadFailsIfItCannotSync(t *testing.T) {
	t.Parallel()
	l := newUnsyncedJournal(t, true)
	l.config.Sync = func(*os.File) error { return errInjected }
	for _, readOnly := range []bool{false, true} {
		l.config.ReadOnly = readOnly
		got, err := l.read(0)
		require.ErrorIs(t, err, errInjected, "read-only: %t", readOnly)
		require.Empty(t, got.Batches)
	}
}
