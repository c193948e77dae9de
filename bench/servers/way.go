package main

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"slices"
	"sync/atomic"
)

// way is one way to do work once per key.
type way struct {
	name string
	// crash is what becomes of a key whose work was cut off.
	crash string
	open  func(context.Context, *site) (do, error)
}

// do does the site's work if the key is new, and returns the result of the first time if it is not. Many call it at once.
type do func(ctx context.Context, key string) ([]byte, error)

// site is where a way is opened.
type site struct {
	dir    string // of the server
	result []byte
	worked atomic.Int64
	ends   []func()
}

func newSite(dir string) *site {
	// The result is 400 random characters that JSON need not escape, because DBOS stores JSON.
	random := make([]byte, 300)
	_, _ = rand.Read(random) // It never fails.
	return &site{dir: dir, result: base64.URLEncoding.AppendEncode(nil, random)}
}

// work is what has to be done once per key.
func (s *site) work() []byte {
	s.worked.Add(1)
	return s.result
}

// atEnd has f called when the way is no longer needed, the last one first.
func (s *site) atEnd(f func()) { s.ends = append(s.ends, f) }

func (s *site) close() {
	for _, f := range slices.Backward(s.ends) {
		f()
	}
}
