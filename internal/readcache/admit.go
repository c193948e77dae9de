package readcache

import "hash/maphash"

// admittedFreely is the number of values up to which the cache admits every key.
const admittedFreely = 64

// Admits reports whether a value that was just read is worth a Fill. Most keys are read only once, so beyond its first few values
// the cache admits a key when it is offered again.
func (c *Cache[K, V]) Admits(key K) bool {
	if c == nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lru.Len() < admittedFreely || c.offered.add(maphash.Comparable(c.seed, key))
}

// offeredBits is the size of offered, of which at most a quarter is set.
const offeredBits = 1 << 18

// offered is a Bloom filter of recent keys, with one bit for each.
type offered struct {
	words []uint64
	set   int
}

// add reports whether the hash was added before. It may be wrong either way.
func (o *offered) add(hash uint64) bool {
	if o.words == nil || o.set == offeredBits/4 {
		*o = offered{words: make([]uint64, offeredBits/64)}
	}
	word, bit := &o.words[hash%offeredBits/64], uint64(1)<<(hash%64)
	if *word&bit != 0 {
		return true
	}
	*word |= bit
	o.set++
	return false
}
