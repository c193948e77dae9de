package engine

import (
	"errors"
	"hash/maphash"
	"sync/atomic"

	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
)

const (
	// treeKeysWords makes 64 KiB. With mostTreeKeys keys in it about one in fifty is let through in vain.
	treeKeysWords = 1 << 13
	mostTreeKeys  = 50_000
	treeKeysBits  = 4 // per key
)

// treeKeys knows which keys the tree may have, so that most new keys need no look at the file. It is a Bloom filter that only ever
// grows, and lets everything through until it has learned what was in the tree at the opening.
type treeKeys struct {
	seed    maphash.Seed
	words   [treeKeysWords]atomic.Uint64
	learned atomic.Bool
}

// add must be called before anybody can see the key in the tree.
func (k *treeKeys) add(key []byte) {
	h := maphash.Bytes(k.seed, key)
	step := h>>32 | 1
	for range treeKeysBits {
		k.words[h/64%treeKeysWords].Or(1 << (h % 64))
		h += step
	}
}

func (k *treeKeys) mayHave(key []byte) bool {
	if !k.learned.Load() {
		return true
	}
	h := maphash.Bytes(k.seed, key)
	step := h>>32 | 1
	for range treeKeysBits {
		if k.words[h/64%treeKeysWords].Load()&(1<<(h%64)) == 0 {
			return false
		}
		h += step
	}
	return true
}

// learnTree tells treeKeys what is in the tree, unless that is too much or damaged: then it goes on to let everything through, and
// whoever reads the damaged part is told.
func (db *DB) learnTree() error {
	n := 0
	err := db.file.Read(func(root pagewalk.Bucket) error {
		c := readTree(root, db.levels.Load().runs).source(nil)
		for key, _ := c.Next(); key != nil && n <= mostTreeKeys; key, _ = c.Next() {
			db.inTree.add(key)
			n++
		}
		return c.Err()
	})
	if errors.Is(err, storage.ErrCorrupt) {
		return nil
	}
	if err == nil && n <= mostTreeKeys {
		db.inTree.learned.Store(true)
	}
	return err
}
