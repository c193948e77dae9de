package view

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/wal"
)

// concatenator adds hours by concatenation, which shows their order.
type concatenator struct {
	format.Counter
	additions int
}

func (c *concatenator) AddHour(sum, delta []byte) []byte {
	c.additions++
	return slices.Concat(sum, delta)
}

func TestFollowedHoursAreSummedOnDemand(t *testing.T) {
	t.Parallel()
	counts := func(text string) format.Counts {
		return format.Counts{Hours: map[int64]format.HourCounts{1: []byte(text)}}
	}
	s, counter := NewSegment(), new(concatenator)
	s.Counts.Add(counts("a"), counter)
	_, _, err := s.Follow(wal.Batch{State: format.EncodeBatchState(0, format.State{}, nil, counts("b"))}, counter)
	require.NoError(t, err)
	s.Counts.Add(counts("c"), counter)
	require.Equal(t, 1, counter.additions)
	for range 2 {
		require.Equal(t, counts("abc").Hours, s.Counts.Copy().Hours)
		require.Equal(t, 3, counter.additions)
	}
}
