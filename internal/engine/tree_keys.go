package engine

import (
	"errors"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
)

// learnTree tells treeKeys what is in the tree, unless that is too much or damaged: then it goes on to let everything through, and
// whoever reads the damaged part is told.
func (db *DB) learnTree() error {
	n := 0
	err := db.file.Read(func(root pagewalk.Bucket) error {
		c := format.ReadTree(root, db.levels.Load().runs).Source(nil)
		for key, _ := c.Next(); key != nil && n <= format.MostTreeKeys; key, _ = c.Next() {
			db.inTree.Add(key)
			n++
		}
		return c.Err()
	})
	if errors.Is(err, storage.ErrCorrupt) {
		return nil
	}
	if err == nil && n <= format.MostTreeKeys {
		db.inTree.Learned.Store(true)
	}
	return err
}
