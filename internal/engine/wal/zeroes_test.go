package wal

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Read skips the zeroes at the end of a segment, but not those that belong to a batch.
func TestBatchThatEndsInZeroes(t *testing.T) {
	const segment = 4*probeBytes + headerSize
	for _, zeroes := range []int{0, probeBytes - sectorSize, probeBytes, 3 * probeBytes, segment - 3*sectorSize/2} {
		l := newTestLog(t, segment)
		first := l.add(t, 1)
		last := Batch{State: []byte("state"), Entries: []Entry{{Key: []byte("key"), Version: 20, Value: make([]byte, zeroes)}}}
		require.NoError(t, l.Append(last))
		l.requireRead(t, 0, 1, []Batch{first, last})

		_, err := l.file.WriteAt(make([]byte, sectorSize), headerSize)
		require.NoError(t, err)
		_, err = l.read(0)
		require.ErrorIs(t, err, ErrCorrupt, "the last batch proves that the first was synced")
	}
}

func TestBatchBehindALongRunOfZeroes(t *testing.T) {
	l := newTestLog(t, 8*probeBytes)
	lost := l.add(t, 3*probeBytes/sectorSize)
	l.add(t, 1)
	_, err := l.file.WriteAt(make([]byte, lost.Size()), headerSize)
	require.NoError(t, err)
	_, err = l.read(0)
	require.ErrorIs(t, err, ErrCorrupt)
}
