package protocol

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPace(t *testing.T) {
	t.Parallel()
	p := NewPace()
	require.Equal(t, 4*time.Second, p.Remaining("a", 0, 4*time.Second), "the guess, as long as nothing is known")
	p.Add("a", 10*time.Second)
	require.Equal(t, 7*time.Second, p.Remaining("a", 3*time.Second, time.Second))
	require.Equal(t, 4*time.Second, p.Remaining("b", 0, 4*time.Second))
	require.Equal(t, time.Second, p.Remaining("a", 9900*time.Millisecond, time.Second), "at least a second")
	require.Equal(t, 12*time.Second, p.Remaining("a", 11*time.Second, 12*time.Second), "the guess of a run that is late")
	p.Add("a", 2*time.Second)
	require.Equal(t, 8*time.Second, p.Remaining("a", 0, time.Second))
	for i := range 2 * maxOperations {
		p.Add(string(rune('a'+i)), time.Second)
	}
	require.Len(t, p.operations, maxOperations)
}
