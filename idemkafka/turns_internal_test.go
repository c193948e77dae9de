package idemkafka

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTurns(t *testing.T) {
	to := destination{topic: t.Name()}
	first, second := to.takeTurn(false), to.takeTurn(false)
	alone, abandoned, later := to.takeTurn(true), to.takeTurn(true), to.takeTurn(false)
	started := func() []int {
		return []int{len(first.ready), len(second.ready), len(alone.ready), len(abandoned.ready), len(later.ready)}
	}
	elsewhere := destination{topic: t.Name() + "-other"}.takeTurn(true)
	require.Len(t, elsewhere.ready, 1)
	elsewhere.end()

	second.end()
	abandoned.end()
	require.Equal(t, []int{1, 1, 0, 0, 0}, started())
	first.end()
	require.Equal(t, []int{1, 1, 1, 0, 0}, started())
	alone.end()
	require.Equal(t, []int{1, 1, 1, 0, 1}, started())
	later.end()

	turns.Lock()
	defer turns.Unlock()
	require.NotContains(t, turns.queues, to)
}
