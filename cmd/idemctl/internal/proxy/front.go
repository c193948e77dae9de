package proxy

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/stores/capability"
)

const (
	// endTime is how long requests that are running may take to end before the store
	// is opened again. Their outcome cannot be recorded any more.
	endTime = 30 * time.Second
	// firstRetry and lastRetry are the pauses between two tries to open the store.
	firstRetry = 100 * time.Millisecond
	lastRetry  = 10 * time.Second
)

// Front is the handler of a proxy and the store it works on. A store that is poisoned,
// because the outcome of a write is not known, is opened again, which tells what is on
// disk. Meanwhile protected requests are refused, or pass if the configuration says so.
type Front struct {
	config   *Config
	log      *slog.Logger
	open     func(...idem.Option) (*idem.Guard, error)
	current  atomic.Pointer[opened]
	stop     context.CancelFunc
	done     sync.WaitGroup
	unrouted sync.Once // logs the first keyed request that matches no route
}

// opened is one opening of the store.
type opened struct {
	http.Handler
	guard    *idem.Guard
	poisoned chan struct{} // has an element if the store is
}

// Open opens the store by open, which adds the options it is given, and returns the
// handler of a proxy on it. The caller must shut it down. The configuration must be
// valid. What a person should see goes to log.
func Open(c *Config, log *slog.Logger, open func(...idem.Option) (*idem.Guard, error)) (*Front, error) {
	f := &Front{config: c, log: log, open: open}
	first, err := f.openStore()
	if err != nil {
		return nil, err
	}
	f.current.Store(first)
	ctx, stop := context.WithCancel(context.Background())
	f.stop = stop
	f.done.Go(func() { f.keepOpen(ctx) })
	return f, nil
}

// OnFile returns the function with which Open opens a file. Only its first call creates a store.
func OnFile(path string, c idem.BoltConfig, opts ...idem.Option) func(...idem.Option) (*idem.Guard, error) {
	return func(more ...idem.Option) (*idem.Guard, error) {
		file, err := idem.OpenBoltStore(context.Background(), path, c)
		if err != nil {
			return nil, err
		}
		idem.Internal.Opening(&c).MustExist = true
		guard, err := idem.Start(file, append(more, opts...)...)
		if err != nil {
			return nil, errors.Join(err, file.Close())
		}
		return guard, nil
	}
}

func (f *Front) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f.current.Load().ServeHTTP(w, r)
}

// Shutdown waits until the running requests are answered and recorded, or ctx has ended,
// and closes the store.
func (f *Front) Shutdown(ctx context.Context) error {
	f.stop()
	f.done.Wait()
	return f.current.Load().guard.Shutdown(ctx)
}

func (f *Front) openStore() (*opened, error) {
	o := &opened{poisoned: make(chan struct{}, 1)}
	var err error
	o.guard, err = f.open(idem.WithObserver(func(e idem.Event) {
		logEvent(f.log, e)
		if e.Key.Scope == idem.UnroutedScope {
			f.unrouted.Do(func() {
				f.log.Warn("a request with an idempotency key matched no route and was not protected; idemctl doctor counts such requests")
			})
		}
		if errors.Is(e.Err, idem.ErrPoisoned) {
			select {
			case o.poisoned <- struct{}{}:
			default:
			}
		}
	}))
	if err != nil {
		return nil, err
	}
	if err := o.warn(f.log); err != nil {
		return nil, errors.Join(err, o.guard.Close())
	}
	if o.Handler, err = NewHandler(o.guard, f.config, f.log); err != nil {
		return nil, errors.Join(err, o.guard.Close())
	}
	return o, nil
}

// warn writes down what a person should change about the file or server.
func (o *opened) warn(log *slog.Logger) error {
	if server, ok := o.guard.Store().(capability.Warner); ok {
		for _, warning := range server.Warnings(context.Background()) {
			log.Warn(warning)
		}
		return nil
	}
	store, err := o.guard.BoltStore()
	if err != nil {
		return err
	}
	info, err := store.Info(context.Background())
	for _, warning := range info.Warnings {
		log.Warn(warning, "path", info.Path)
	}
	return err
}

// logEvent writes down what no line about a request tells.
func logEvent(log *slog.Logger, e idem.Event) {
	switch {
	case e.Kind == idem.EventStoreError && e.Key == idem.Key{}:
		log.Warn("store maintenance failed", "error", e.Err)
	case e.Kind == idem.EventLeaseLost:
		log.Warn("a request lost its key while the service worked on it", "key", e.Key)
	}
}

func (f *Front) keepOpen(ctx context.Context) {
	for {
		select {
		case <-f.current.Load().poisoned:
			f.reopen(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// reopen replaces the store. Until then the poisoned one stays, which refuses.
func (f *Front) reopen(ctx context.Context) {
	old := f.current.Load().guard
	// The requests that are running end first: a policy that runs interrupted ones
	// again would send them to the service a second time while it is at work.
	limit, cancel := context.WithTimeout(ctx, endTime)
	_ = old.Shutdown(limit) // its error is the one of the store
	cancel()
	for wait := firstRetry; ; wait = min(2*wait, lastRetry) {
		next, err := f.openSame(old)
		if err == nil {
			f.current.Store(next)
			f.log.Warn("the store was reopened after a failure")
			return
		}
		f.log.Warn("the store is unavailable", "error", err, "next_try", wait)
		if !retry.Sleep(ctx, wait) {
			return
		}
	}
}

// openSame opens the store again if it is the one that was open before. In another one
// every key would be new, so that repeats would run.
func (f *Front) openSame(old *idem.Guard) (*opened, error) {
	before, err := old.BoltStore()
	if err != nil {
		return nil, err
	}
	next, err := f.openStore()
	if err != nil {
		return nil, err
	}
	if now, _ := next.guard.BoltStore(); !bytes.Equal(now.Secret(), before.Secret()) {
		return nil, errors.Join(errors.New("another store is in its place: start the proxy again to use that"), next.guard.Close())
	}
	return next, nil
}
