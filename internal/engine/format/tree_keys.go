package format

import (
	"hash/maphash"
	"sync/atomic"
)

const (
	// treeKeysWords makes 64 KiB. With MostTreeKeys keys in it about one in fifty is let through in vain.
	treeKeysWords = 1 << 13
	// MostTreeKeys is how many keys the filter is made for.
	MostTreeKeys = 50_000
	treeKeysBits = 4 // per key
)

// TreeKeys knows which keys the tree may have, so that most new keys need no look at the file. It is a Bloom filter that only ever
// grows, and lets everything through until it has learned what was in the tree at the opening.
type TreeKeys struct {
	Seed    maphash.Seed
	words   [treeKeysWords]atomic.Uint64
	Learned atomic.Bool
}

// Add must be called before anybody can see the key in the tree.
func (k *TreeKeys) Add(key []byte) {
	h := maphash.Bytes(k.Seed, key)
	step := h>>32 | 1
	for range treeKeysBits {
		k.words[h/64%treeKeysWords].Or(1 << (h % 64))
		h += step
	}
}

// MayHave reports false only for a key that the tree lacks.
func (k *TreeKeys) MayHave(key []byte) bool {
	if !k.Learned.Load() {
		return true
	}
	h := maphash.Bytes(k.Seed, key)
	step := h>>32 | 1
	for range treeKeysBits {
		if k.words[h/64%treeKeysWords].Load()&(1<<(h%64)) == 0 {
			return false
		}
		h += step
	}
	return true
}
