//go:build unix

package runner

import (
	"context"
	"errors"
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// longestLinger bounds the wait for a writer whose data the command did not consume.
	longestLinger = 5 * time.Second
	// A writer that has queued fullPipe bytes may be blocked, so waiting would not help it.
	fullPipe = 48 << 10
	pipeTick = 20 * time.Millisecond
)

// pipeOf returns the descriptor of stdin if it is a pipe, or a socket, which ksh and Node.js use as one.
func pipeOf(stdin io.Reader) (fd int, ok bool) {
	f, _ := stdin.(*os.File)
	if info, err := f.Stat(); err != nil || info.Mode()&(os.ModeNamedPipe|os.ModeSocket) == 0 {
		return 0, false
	}
	return int(f.Fd()), true
}

// peek reports how much a pipe holds and whether its writer has finished. It waits a
// limited time for either.
func peek(fd int, wait time.Duration) (queued int, closed bool) {
	fds := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
	for {
		if _, err := unix.Poll(fds, int(wait.Milliseconds())); !errors.Is(err, unix.EINTR) {
			break
		}
	}
	queued = queuedBytes(fd)
	return queued, fds[0].Revents&unix.POLLHUP != 0 || fds[0].Revents != 0 && queued == 0
}

// observeInput returns a function that reports, once, what has happened to stdin since.
// It reads nothing: what the command leaves belongs to the next reader, such as "while read".
func observeInput(stdin io.Reader) func() InputUse {
	fd, ok := pipeOf(stdin)
	if !ok {
		return func() InputUse { return "" }
	}
	before, closed := peek(fd, 0)
	wasRead := func() bool { return before > 0 }
	if before == 0 && !closed {
		wasRead = watchReads(fd)
	}
	return func() InputUse {
		read := wasRead()
		switch left, closed := peek(fd, 0); {
		case closed && left == 0 && read:
			return inputConsumed
		case closed:
			return inputOutlived
		}
		return ""
	}
}

// Replay treats a pipe on stdin as the command did, so that its writer gets no SIGPIPE
// that it did not get then. It gives up when ctx ends.
func (u InputUse) Replay(ctx context.Context, stdin io.Reader) {
	fd, ok := pipeOf(stdin)
	if !ok || u == "" {
		return
	}
	for began := time.Now(); ctx.Err() == nil; {
		switch queued, closed := peek(fd, pipeTick); {
		case u == inputConsumed && queued > 0:
			if _, err := io.CopyN(io.Discard, stdin, int64(queued)); err != nil {
				return
			}
		case closed, u != inputConsumed && (queued >= fullPipe || time.Since(began) > longestLinger):
			return
		case queued > 0:
			time.Sleep(pipeTick)
		}
	}
}
