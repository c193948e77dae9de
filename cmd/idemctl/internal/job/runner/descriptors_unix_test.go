//go:build unix

package runner

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// It is not parallel, because the commands of other tests would inherit the descriptor.
func TestInheritedDescriptors(t *testing.T) {
	private, w, err := os.Pipe() // on macOS, the runtime now has a kqueue
	require.NoError(t, err)
	defer func() { require.NoError(t, private.Close()); require.NoError(t, w.Close()) }()
	inherited, err := unix.Dup(int(private.Fd()))
	require.NoError(t, err)
	defer func() { require.NoError(t, unix.Close(inherited)) }()

	listed := InheritedDescriptors()
	require.Contains(t, listed, inherited)
	require.NotContains(t, listed, int(private.Fd()))
}
