package token

import (
	"cmp"
	"context"
	"sync"
)

// delay ends the contexts of handlers once their requests have ended and they have all returned.
//
// Requests that end together share a delay. On Fiber, every request ends only with the server, so
// a delay for each would accumulate until the shutdown.
type delay struct {
	ended    context.Context
	end      context.CancelCauseFunc
	handlers sync.WaitGroup
}

var (
	delaysMu sync.Mutex
	delays   = map[<-chan struct{}]*delay{} // by the requests' Done channel, until it is closed
)

// joinDelay adds a handler to the delay of its request.
func joinDelay(request context.Context) *delay {
	done := request.Done()
	delaysMu.Lock()
	defer delaysMu.Unlock()
	d := delays[done]
	if d == nil {
		d = new(delay)
		d.ended, d.end = context.WithCancelCause(context.Background())
		delays[done] = d
		watched := lastingContext{Context: request, done: done}
		context.AfterFunc(watched, func() { d.finish(watched) })
	}
	d.handlers.Add(1)
	return d
}

func (d *delay) finish(request context.Context) {
	delaysMu.Lock()
	delete(delays, request.Done())
	delaysMu.Unlock()
	d.handlers.Wait()
	d.end(request.Err())
}

// lastingContext lets package context watch a request after its handler has returned. By then,
// Fiber's context has the values of another request, and it loses its error after the shutdown.
type lastingContext struct {
	context.Context
	done <-chan struct{}
}

func (c lastingContext) Done() <-chan struct{} { return c.done }

func (c lastingContext) Err() error {
	select {
	case <-c.done:
		return cmp.Or(c.Context.Err(), context.Canceled)
	default:
		return nil
	}
}

func (c lastingContext) Value(key any) any {
	if c.Err() != nil {
		return nil
	}
	return c.Context.Value(key)
}
