package remote

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/core/readcache"
)

// This file lets a store on a server answer repeats without asking it.
//
// A result of work changes only when somebody purges or corrects it, and when it expires. So each process may keep what it has met,
// if it is told of the first two. A store is told by signals of its server, and one may be lost: the process that purges a
// record can die before it has sent its own. That is why no result is believed for longer than a given time.
//
// What a process has done itself it sees at once. Nothing runs twice because of the cache: a guard runs a function when the
// server has let it claim the key.
//
// Package tiered with memory in front would do it too, but costs every new key a look before its claim, and hides the
// store from those who need its transactions.

// What stores take where their configuration says nothing.
const (
	DefaultCacheBytes = 32 << 20
	DefaultCacheAge   = time.Minute
)

const (
	// overhead is roughly what a result takes beside its stored form. It bounds how many there are.
	overhead = 256
	// largest is the size of the largest value that is kept: a larger one would drive many others out.
	largest = 128 << 10
)

// Cache has results of work by what the signals of a store call their keys. Two keys may share that. It is
// safe for concurrent use.
type Cache[K comparable] struct {
	results *readcache.Cache[K, result]
	maxAge  time.Duration
	now     func() time.Time
	trusted atomic.Pointer[time.Time] // see TrustUntil
}

type result struct {
	key   idem.Key
	data  []byte // the record as idem.MarshalRecord makes it
	asked time.Time
}

// NewCache returns a cache that holds nothing before Resume. Its results take maxBytes at most; if that is not positive there are
// none. They are believed until maxAge after the server was asked. now is the time by which records expire.
func NewCache[K comparable](maxBytes int64, maxAge time.Duration, now func() time.Time) *Cache[K] {
	c := &Cache[K]{
		results: readcache.New[K](maxBytes, func(r result) int64 { return int64(overhead + len(r.data)) }),
		maxAge:  maxAge, now: now,
	}
	c.Suspend()
	return c
}

// Create is the Create of a store: it calls create, unless rec claims a key of which there is a result. Whoever creates
// anything else, such as a copy of a record, goes by what the server has.
func (c *Cache[K]) Create(ctx context.Context, signal K, rec idem.Record,
	create func(context.Context, idem.Record) (idem.Record, error),
) (idem.Record, error) {
	if rec.State == idem.Processing && ctx.Err() == nil && rec.Validate() == nil {
		if there, ok := c.find(signal, rec.Key); ok {
			return there, idem.ErrConflict
		}
	}
	mark, asked := c.results.Mark(signal), time.Now()
	stored, err := create(ctx, rec)
	switch {
	case err == nil: // what is kept, or about to be, was removed by somebody whose signal has not come
		c.Changed(signal)
	case errors.Is(err, idem.ErrConflict):
		c.keep(mark, signal, &stored, asked)
	}
	return stored, err
}

// Swap calls the Swap of a store, and keeps the result that it has written.
func (c *Cache[K]) Swap(signal K, swap func() (idem.Record, error)) (idem.Record, error) {
	mark, asked := c.results.Writing(signal), time.Now()
	stored, err := swap()
	c.results.Wrote(signal)
	if err == nil {
		c.keep(mark, signal, &stored, asked)
	}
	return stored, err
}

// Change calls what replaces or removes a record.
func (c *Cache[K]) Change(signal K, change func() error) error {
	c.results.Writing(signal)
	defer c.results.Wrote(signal)
	return change()
}

// Changed is called when a change was signalled.
func (c *Cache[K]) Changed(signal K) { _ = c.Change(signal, func() error { return nil }) }

// Suspend is called when signals are not heard any more. The cache is empty then, until Resume.
func (c *Cache[K]) Suspend() { c.results.Suspend() }

// Resume is called when every change from now on will be signalled.
func (c *Cache[K]) Resume() { c.results.Resume() }

// TrustUntil is called when the server has answered. The cache is bypassed from the given time until the next call, because a
// connection can stop carrying signals without breaking. Before the first call there is no such limit.
func (c *Cache[K]) TrustUntil(t time.Time) { c.trusted.Store(&t) }

func (c *Cache[K]) find(signal K, key idem.Key) (idem.Record, bool) {
	if until := c.trusted.Load(); until != nil && time.Until(*until) <= 0 {
		return idem.Record{}, false
	}
	found, ok := c.results.Get(signal)
	if !ok || found.key != key || time.Since(found.asked) >= c.maxAge {
		return idem.Record{}, false
	}
	rec, err := idem.UnmarshalRecord(key, found.data)
	return rec, err == nil && !rec.Expired(c.now())
}

func (c *Cache[K]) keep(mark uint32, signal K, rec *idem.Record, asked time.Time) {
	if c.results == nil || !rec.State.Finished() || !kind.StandsForWork(rec.BuiltinKind()) || len(rec.Value) > largest {
		return
	}
	if data, err := idem.MarshalRecord(*rec); err == nil {
		key := idem.Key{Scope: strings.Clone(rec.Key.Scope), ID: strings.Clone(rec.Key.ID)} // the caller's may be part of a long text
		c.results.Fill(mark, signal, result{key, data, asked})
	}
}
