package batch

import (
	"fmt"
	"runtime/debug"
)

// panicError is a panic of the caller's code, with the stack of the goroutine in which it began.
type panicError struct {
	value any
	stack []byte
}

// Error returns the value of the panic, followed by the stack.
func (p *panicError) Error() string { return fmt.Sprintf("%v\n\n%s", p.value, p.stack) }

// Unwrap returns the value of the panic if that is an error.
func (p *panicError) Unwrap() error {
	err, _ := p.value.(error)
	return err
}

// protect calls f, which runs the caller's code. A panic stops the batch and is kept for Run. So
// does runtime.Goexit, but protect then does not return.
func (b *batch[T, R]) protect(f func() error) (err error) {
	returned := false
	defer func() {
		if returned {
			return
		}
		p := &panicError{value: recover(), stack: debug.Stack()}
		if p.value == nil {
			p.value = "a function of the batch ended its goroutine"
		}
		err = p
		b.panicked.CompareAndSwap(nil, p)
		b.stop(p)
	}()
	err = f()
	returned = true
	return err
}
