package runner

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"
)

// CaughtError says that a signal asked us to end before a command ran.
type CaughtError struct {
	Signal os.Signal
}

func (e *CaughtError) Error() string { return "stopped by " + signalName(e.Signal) }

// ExitCode is 128 plus the number of the signal.
func (e *CaughtError) ExitCode() int {
	if n, ok := e.Signal.(syscall.Signal); ok {
		return exitSignalled + int(n)
	}
	return exitSignalled
}

// Signals catches the signals that would end us, from Catch to Stop, and hands
// them to the running command. While none runs they cancel Context instead, and
// no command starts any more. One that comes again after that ends the process, see
// patience. It is safe for concurrent use.
type Signals struct {
	batch   bool // see CatchForBatch
	ctx     context.Context
	cancel  context.CancelCauseFunc
	rest    context.Context
	hurry   context.CancelCauseFunc
	caught  chan os.Signal
	flushed chan struct{}
	done    sync.WaitGroup

	mu     sync.Mutex
	first  *CaughtError // while no command ran
	since  time.Time    // when that came, or the second signal of a batch
	handOn func(os.Signal)
	ctrlC  bool // SIGINT came, and no command has handled it
}

// patience is how long we try to end in good order after a signal. Something may not listen,
// such as a pipe that nobody writes to. Many signals come twice at once, from a terminal or
// a supervisor; the second one must not keep a key from being released.
const patience = 2 * time.Second

// Echo is the time within which the signals to a batch count as one: timeout(1) and sudo deliver theirs twice.
const Echo = 50 * time.Millisecond

// Catch begins to catch. A broken pipe no longer ends us either, as long as it
// does not: writing then reports an error.
func Catch(parent context.Context) *Signals { return catch(parent, false) }

// CatchForBatch is Catch for many commands, to which it forwards nothing. The first signal cancels Context, so that the caller starts
// no more. The second cancels Rest, with which the caller runs them. The third ends the process. SIGHUP counts only as the first:
// a terminal that closes causes several.
func CatchForBatch(parent context.Context) *Signals { return catch(parent, true) }

func catch(parent context.Context, batch bool) *Signals {
	s := &Signals{batch: batch, caught: make(chan os.Signal, 16), flushed: make(chan struct{}, 1)}
	s.ctx, s.cancel = context.WithCancelCause(parent)
	s.rest, s.hurry = context.WithCancelCause(parent)
	for _, sig := range endingSignals() {
		if sig == flushSignal || !signal.Ignored(sig) { // else Notify would end the ignoring
			signal.Notify(s.caught, sig)
		}
	}
	s.done.Go(s.dispatch)
	return s
}

// Context is cancelled with a *CaughtError by a signal that comes while no
// command runs, and with its parent.
func (s *Signals) Context() context.Context { return s.ctx }

// Rest is cancelled with a *CaughtError by a signal that comes after the command has ended:
// then only what must be done is done.
func (s *Signals) Rest() context.Context { return s.rest }

// Caught returns the signal that came while no command ran, or nil.
func (s *Signals) Caught() *CaughtError {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.first
}

// Stop ends the catching.
func (s *Signals) Stop() {
	signal.Stop(s.caught)
	close(s.caught)
	s.done.Wait()
	s.cancel(nil)
	s.hurry(nil)
}

// Finish is Stop followed by Interrupt if SIGINT came, unless the command handled it
// and chose another exit code than 130.
func (s *Signals) Finish() {
	s.Stop()
	if s.ctrlC {
		Interrupt()
	}
}

// flush waits for the signals that were already sent to us. A command that gets Ctrl-C
// together with us may exit before we have seen it.
func (s *Signals) flush() {
	if s.batch {
		return
	}
	select {
	case <-s.flushed: // the window was resized
	default:
	}
	if sendFlush() {
		select {
		case <-s.flushed:
		case <-time.After(patience):
		}
	}
}

func (s *Signals) dispatch() {
	for sig := range s.caught {
		if sig == brokenPipe {
			continue
		}
		if sig == flushSignal {
			select {
			case s.flushed <- struct{}{}:
			default:
			}
			continue
		}
		s.receive(sig)
	}
}

func (s *Signals) receive(sig os.Signal) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ctrlC = s.ctrlC || sig == os.Interrupt
	switch after := time.Since(s.since); {
	case s.handOn != nil:
		s.handOn(sig)
	case s.first == nil:
		s.first, s.since = &CaughtError{Signal: sig}, time.Now()
		s.cancel(s.first)
	case s.batch && (after < Echo || sig == syscall.SIGHUP):
	case s.batch && s.rest.Err() == nil:
		s.since = time.Now()
		s.hurry(&CaughtError{Signal: sig})
	case s.batch || after > patience:
		if s.ctrlC {
			Interrupt()
		}
		os.Exit(s.first.ExitCode())
	}
}

// attach hands signals to a command that is about to start, unless one came
// already.
func (s *Signals) attach(handOn func(os.Signal)) error {
	if s.batch {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.first != nil {
		return s.first
	}
	s.handOn = handOn
	return nil
}

// detach has what comes from now on cancel Rest: the command has ended, and to write that
// down must be done.
func (s *Signals) detach(code int) {
	if s.batch {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ctrlC = s.ctrlC && code == exitSignalled+int(syscall.SIGINT)
	s.handOn = func(sig os.Signal) { s.hurry(&CaughtError{Signal: sig}) }
}

func signalName(sig os.Signal) string {
	if name := systemName(sig); name != "" {
		return name
	}
	return fmt.Sprintf("signal %v", sig)
}
