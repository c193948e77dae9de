package app

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

// SignalError is the cause of a context that a signal has ended.
type SignalError struct{ Signal os.Signal }

func (e *SignalError) Error() string { return "stopped by " + e.Signal.String() }

// Code is the exit code after the signal.
func (e *SignalError) Code() int {
	if e.Signal == syscall.SIGTERM {
		return exitTerminated
	}
	return ExitInterrupt
}

// Interrupted returns the signal that has ended ctx, or nil.
func Interrupted(ctx context.Context) *SignalError {
	var stopped *SignalError
	if errors.As(context.Cause(ctx), &stopped) {
		return stopped
	}
	return nil
}

// WithSignals returns a context that the first SIGINT or SIGTERM ends, with a
// *SignalError as its cause. The second one kills as usual. Ctrl-Z waits for fileCalls.
func WithSignals(parent context.Context) (context.Context, func()) {
	deferSuspension()
	ctx, cancel := context.WithCancelCause(parent)
	stops := make(chan os.Signal, 1)
	signal.Notify(stops, os.Interrupt, syscall.SIGTERM)
	// Being notified of SIGPIPE turns it into an error of the write. Ignoring it
	// would do so too, but the commands that run starts would inherit that.
	pipes := make(chan os.Signal, 1)
	signal.Notify(pipes, syscall.SIGPIPE)
	done := make(chan struct{})
	go func() {
		defer close(done)
		select {
		case s := <-stops:
			signal.Stop(stops)
			cancel(&SignalError{Signal: s})
		case <-ctx.Done():
		}
	}()
	return ctx, func() {
		cancel(nil)
		<-done
		signal.Stop(stops)
		signal.Stop(pipes)
	}
}

// StoppedAfter adds how far a command had come to what has ended it.
func StoppedAfter(ctx context.Context, err error, done string) error {
	if by := Interrupted(ctx); by != nil {
		return Fail(by.Code(), "", "%s; run it again to continue", done)
	}
	return fmt.Errorf("%s: %w", done, err)
}
