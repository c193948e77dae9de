package runner

import (
	"context"
	"time"

	"golang.org/x/sys/unix"
)

// readerPatience is how long a full pipe is left to its other readers.
const readerPatience = time.Second

// writerBlocks enlarges a pipe, and waits until its writer has finished, another process reads from it, or it stays full.
// It reports true only in the last case.
func writerBlocks(ctx context.Context, fd int) bool {
	if size, err := pipeSize(fd); err == nil && size < largestPipe {
		_, _ = unix.FcntlInt(uintptr(fd), unix.F_SETPIPE_SZ, largestPipe) // a user's pipes have a quota
	}
	before, grown := 0, time.Now()
	for ctx.Err() == nil && !hasEvent(fd, unix.POLLRDHUP, pipeTick) {
		switch queued := queuedBytes(fd); {
		case queued < before:
			return false
		case queued > before:
			before, grown = queued, time.Now()
		case queued > 0 && time.Since(grown) > readerPatience:
			full, err := isFull(fd)
			if full || err != nil && time.Since(grown) > longestLinger { // a socket does not show its writer's limit
				return true
			}
		}
	}
	return false
}

// isFull reports whether all buffers of a pipe are in use, which the number of bytes does not show. Only a writing end can be
// asked, so isFull mirrors the buffers in a pipe of the same size.
func isFull(fd int) (bool, error) {
	size, err := pipeSize(fd)
	if err != nil {
		return false, err
	}
	var mirror [2]int
	if err := unix.Pipe2(mirror[:], unix.O_CLOEXEC); err != nil {
		return false, err
	}
	defer func() { _, _ = unix.Close(mirror[0]), unix.Close(mirror[1]) }()
	if _, err := unix.FcntlInt(uintptr(mirror[1]), unix.F_SETPIPE_SZ, size); err != nil {
		return false, err
	}
	if _, err := unix.Tee(fd, mirror[1], queuedBytes(fd), unix.SPLICE_F_NONBLOCK); err != nil {
		return false, err
	}
	return !hasEvent(mirror[1], unix.POLLOUT, 0), nil
}

func pipeSize(fd int) (int, error) { return unix.FcntlInt(uintptr(fd), unix.F_GETPIPE_SZ, 0) }

// hasEvent also reports true if the other end is closed.
func hasEvent(fd int, event int16, wait time.Duration) bool { return poll(fd, event, wait) != 0 }
