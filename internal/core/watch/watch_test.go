package watch

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func TestKeys(t *testing.T) {
	t.Parallel()
	var w Keys[string]
	w.Notify("a") // nobody waits
	first, stopFirst := w.Next("a")
	second, stopSecond := w.Next("a")
	other, stopOther := w.Next("b")
	stopFirst()
	stopFirst()
	require.False(t, isClosed(second), "one who leaves twice must not take the others along")
	w.Notify("a")
	require.True(t, isClosed(first) && isClosed(second))
	require.False(t, isClosed(other))

	next, stopNext := w.Next("a")
	stopSecond() // of the change before
	require.False(t, isClosed(next))
	w.Notify("a")
	require.True(t, isClosed(next))
	stopNext()

	w.Close()
	require.True(t, isClosed(other))
	stopOther()
	late, stop := w.Next("b")
	require.True(t, isClosed(late))
	stop()
	require.Empty(t, w.byKey)
}
