package runner

import (
	"context"
	"os"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// queuedPipe returns the reading end of a pipe that holds a page, and whose writer has not finished.
func queuedPipe(t *testing.T) *os.File {
	r, w, err := os.Pipe()
	require.NoError(t, err)
	t.Cleanup(func() { _, _ = r.Close(), w.Close() })
	_, err = w.Write(make([]byte, 4096))
	require.NoError(t, err)
	return r
}

func TestAnotherReaderEndsTheWaitForAWriter(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	pipe := queuedPipe(t)
	fd, blocks := int(pipe.Fd()), make(chan bool, 1)
	go func() { blocks <- writerBlocks(ctx, fd) }()
	for {
		select {
		case blocked := <-blocks:
			require.False(t, blocked)
			require.NoError(t, ctx.Err())
			return
		case <-time.After(pipeTick):
			_, err := pipe.Read(make([]byte, 1))
			require.NoError(t, err)
		}
	}
}

func TestWriterOfAnUnreadSocketCountsAsBlocked(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	ends, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	require.NoError(t, err)
	defer func() { _, _ = unix.Close(ends[0]), unix.Close(ends[1]) }()
	_, err = unix.Write(ends[1], []byte("item\n"))
	require.NoError(t, err)

	began := time.Now()
	require.True(t, writerBlocks(ctx, ends[0]))
	require.Greater(t, time.Since(began), longestLinger, "other readers get their time")
}

func TestHiddenCallersMayReadOnlyAnotherUsersPipe(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a pipe to another user")
	}
	const nobody = 65534
	own, foreign := queuedPipe(t), queuedPipe(t)
	require.NoError(t, foreign.Chown(nobody, nobody))

	// This thread can no longer list the descriptors of root's processes.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	require.NoError(t, unix.Setfsuid(nobody))
	defer func() { require.NoError(t, unix.Setfsuid(0)) }()

	nothingCollected := func() int64 { return 0 }
	require.False(t, watchCallers(int(own.Fd()))(nothingCollected))
	require.True(t, watchCallers(int(foreign.Fd()))(nothingCollected))
}
