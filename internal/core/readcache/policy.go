package readcache

import (
	"hash/maphash"
	"time"
)

// The policy of a file store's cache. Most keys are read once, or retried briefly and never again.
// Beyond its first few values, the cache therefore admits a key only when it is offered again
// before other keys would have displaced it. The key leaves when its counts are saved, unless it is
// hot. Any value leaves after a whole period without use, or as the least recently used.
const (
	admittedFreely = 64
	hotReplays     = 8 // that were saved earlier
	idlePeriod     = 5 * time.Minute

	// LargestValue is the size of the largest value to offer. A larger one would drive many others
	// out, and saves little compared with the time that it takes to copy.
	LargestValue = 128 << 10
)

// IsHot reports whether a value with so many saved replays stays when more are saved.
func IsHot(replays uint64) bool { return replays >= hotReplays }

// Admits reports whether a value of that cost, which was just read, is worth a Fill.
func (c *Cache[K, V]) Admits(key K, cost int64) bool {
	if c == nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lru.Len() < admittedFreely {
		return true
	}
	if c.offered.add(maphash.Comparable(c.seed, key), cost) {
		return true
	}
	room := max(c.max-c.used, c.max/2) // a full cache must still take new keys
	if c.offered.cost > room {
		c.offered = offered{}
	}
	return false
}

// DropIdle evicts the values that were not used during the current period, once that is over.
func (c *Cache[K, V]) DropIdle() {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.periodBegan) < idlePeriod {
		return
	}
	for _, e, ok := c.lru.GetOldest(); ok && e.period != c.period; _, e, ok = c.lru.GetOldest() {
		c.lru.RemoveOldest()
	}
	c.period++
	c.periodBegan, c.offered = time.Now(), offered{}
}

// offeredBits is the size of offered, of which at most a quarter is set.
const offeredBits = 1 << 18

// offered is a Bloom filter of recent keys, with one bit for each.
type offered struct {
	words []uint64
	set   int
	cost  int64 // of their values
}

// add reports whether the hash was added before. It may be wrong either way.
func (o *offered) add(hash uint64, cost int64) bool {
	if o.words == nil || o.set == offeredBits/4 {
		*o = offered{words: make([]uint64, offeredBits/64)}
	}
	word, bit := &o.words[hash%offeredBits/64], uint64(1)<<(hash%64)
	if *word&bit != 0 {
		return true
	}
	*word |= bit
	o.set++
	o.cost += cost
	return false
}
