package idemhttp

import (
	"bytes"
	"io"
)

// tryFirstRead reads from a body once. It returns a reader of the whole body or, if that read panics, a substitute whose Read
// repeats the panic.
//
// A direct call with a nil Body panics this way behind http.MaxBytesReader, which cannot be unwrapped. A broken reader looks the
// same, so the substitute must not pass for an empty body.
func tryFirstRead(body io.Reader) (whole io.Reader, panicked bool) {
	defer func() {
		v := recover()
		if v != nil {
			whole, panicked = readerFunc(func([]byte) (int, error) { panic(v) }), true
		}
	}()
	first := make([]byte, 1)
	n, err := body.Read(first)
	if err != nil { // a reader need not return its error twice
		body = readerFunc(func([]byte) (int, error) { return 0, err })
	}
	return io.MultiReader(bytes.NewReader(first[:n]), body), false
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }
