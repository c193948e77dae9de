package wal

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// Batches of every size meet the end of a read, and the last one ends the segment.
func TestFollowReadsBatchesOfAnySize(t *testing.T) {
	const segmentSectors = 120
	for sectors := 1; sectors <= 20; sectors++ {
		t.Run(fmt.Sprint(sectors), func(t *testing.T) {
			l := newTestLog(t, segmentSectors*sectorSize)
			follower, err := Join(l.path, Config{Store: l.config.Store, ReadOnly: true}, Recovered{}, 0)
			require.NoError(t, err)
			defer func() { require.NoError(t, follower.Close()) }()
			seen := 0
			for _, until := range []int{0, segmentSectors / 2, segmentSectors} {
				for left := until - int(l.offset/sectorSize); left > 0; left -= sectors {
					l.add(t, min(left, sectors))
				}
				require.NoError(t, follower.Follow(func(b Batch) error {
					requireBatches(t, l.appended[seen:seen+1], []Batch{b})
					seen++
					return nil
				}))
				require.Len(t, l.appended, seen)
			}
		})
	}
}

func TestFollowDetectsAZeroedSectorAnywhere(t *testing.T) {
	const batches = 40
	l := newTestLog(t, 64*sectorSize)
	for range batches {
		l.add(t, 1)
	}
	sound := l.content(t)
	for zeroed := range batches - 1 {
		corrupt := bytes.Clone(sound)
		clear(corrupt[headerSize+zeroed*sectorSize:][:sectorSize])
		l.put(t, corrupt)
		follower, err := Join(l.path, Config{Store: l.config.Store, ReadOnly: true}, Recovered{}, 0)
		require.NoError(t, err)
		require.ErrorIs(t, follower.Follow(func(Batch) error { return nil }), errUnclean, "sector %d", zeroed)
		require.NoError(t, follower.Close())
	}
}
