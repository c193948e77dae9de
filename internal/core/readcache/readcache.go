// Package readcache is a cache in front of a store that is never ahead of it and never behind it:
// it can lack a value, but not hold one that is not durable or has been replaced.
package readcache

import (
	"hash/maphash"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

const stripes = 256

// Cache keeps values bounded by what they cost. A nil one holds nothing. It is safe for concurrent
// use.
//
// A reader that fills it races with a writer that replaces the value it read. Stripes settle that: the
// reader remembers the stripe's count before it reads, and what it read is not kept if a write has raised
// the count since or is under way. During a commit the key is not in the cache at all: else one reader could
// see the new value in the store and the next one the old value here.
type Cache[K comparable, V any] struct {
	max  int64
	cost func(V) int64
	seed maphash.Seed

	mu        sync.Mutex
	lru       *simplelru.LRU[K, entry[V]]
	used      int64
	suspended bool
	stripes   [stripes]stripe
	offered   offered

	period      int // see DropIdle
	periodBegan time.Time
}

type entry[V any] struct {
	value  V
	period int // of its last use
}

type stripe struct {
	writes  uint32 // that have ended
	writing int    // that are under way
}

// New returns a cache of values that cost at most max in all, or nil if max is not positive. cost must be the same
// for the same value each time, and positive.
func New[K comparable, V any](max int64, cost func(V) int64) *Cache[K, V] {
	if max <= 0 {
		return nil
	}
	c := &Cache[K, V]{max: max, cost: cost, seed: maphash.MakeSeed(), periodBegan: time.Now()}
	lru, err := simplelru.NewLRU(int(min(max, 1<<30)), func(_ K, e entry[V]) { c.used -= c.cost(e.value) }) // the number is no bound of its own
	if err != nil {
		panic(err) // only for a size that is not positive
	}
	c.lru = lru
	return c
}

func (c *Cache[K, V]) stripe(key K) *stripe {
	return &c.stripes[maphash.Comparable(c.seed, key)%stripes]
}

// Get returns the cached value. The caller must not change it.
func (c *Cache[K, V]) Get(key K) (value V, ok bool) {
	if c == nil {
		return value, false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	e, ok := c.lru.Get(key)
	if ok && e.period != c.period {
		c.use(key, e.value)
	}
	return e.value, ok
}

func (c *Cache[K, V]) use(key K, value V) { c.lru.Add(key, entry[V]{value, c.period}) }

// Used returns what the cached values cost in all.
func (c *Cache[K, V]) Used() int64 {
	if c == nil {
		return 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.used
}

// Mark is what a reader passes to Fill, taken before it reads.
func (c *Cache[K, V]) Mark(key K) uint32 {
	if c == nil {
		return 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stripe(key).writes
}

// Fill keeps a value that was read, unless its key may have been written since mark or the value would take a large part of the
// cache.
func (c *Cache[K, V]) Fill(mark uint32, key K, value V) {
	if c == nil || c.cost(value) > c.max/4 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.stripe(key); s.writes != mark || s.writing != 0 || c.suspended {
		return
	}
	c.lru.Remove(key) // so that what it costs is counted once
	c.use(key, value)
	for c.used += c.cost(value); c.used > c.max; {
		c.lru.RemoveOldest()
	}
}

// Writing tells the cache that a write of the key begins. Wrote must follow. The mark is good for a Fill with the written value
// after that.
func (c *Cache[K, V]) Writing(key K) (mark uint32) {
	if c == nil {
		return 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.stripe(key)
	s.writing++
	c.lru.Remove(key)
	return s.writes + 1
}

// Wrote tells the cache that the write of the key has ended, however it did.
func (c *Cache[K, V]) Wrote(key K) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.stripe(key)
	s.writes++
	s.writing--
}

// Update replaces a cached value with one of the same cost, or evicts it if change reports false.
// What was read before is not kept.
func (c *Cache[K, V]) Update(key K, change func(V) (V, bool)) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stripe(key).writes++
	e, cached := c.lru.Peek(key)
	if !cached {
		return
	}
	if value, stays := change(e.value); stays {
		c.use(key, value)
	} else {
		c.lru.Remove(key)
	}
}

// Evict removes a value that may be out of date. What was read before is not kept.
func (c *Cache[K, V]) Evict(key K) {
	c.Update(key, func(value V) (V, bool) { return value, false })
}

// Clear evicts every value. What was read before is not kept.
func (c *Cache[K, V]) Clear() {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lru.Purge()
	c.outdateMarks()
}

// Suspend empties the cache, which stays empty until Resume: of writes in between it need not be told.
func (c *Cache[K, V]) Suspend() {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.suspended = true
	c.lru.Purge()
}

// Resume ends Suspend. What was read before is not kept. It may be called more than once.
func (c *Cache[K, V]) Resume() {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.suspended = false
	c.outdateMarks()
}

func (c *Cache[K, V]) outdateMarks() {
	for i := range c.stripes {
		c.stripes[i].writes++
	}
}
