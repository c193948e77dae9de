package engine

import (
	"encoding/json"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/format"
)

// Counts do not justify a commit. A visitor that has nothing else to write adds them to the file's memo, and the next commit of any
// process moves them to their buckets.

func (db *DB) readMemo(tx *bolt.Tx) format.Counts {
	var c format.Counts
	if memo := db.file.Memo(tx); len(memo) == 0 || db.config.Counter == nil || json.Unmarshal(memo, &c) != nil {
		return format.Counts{}
	}
	return c
}

// memoCounts returns the memo as of the opening or of this process's last write.
func (db *DB) memoCounts() format.Counts {
	if c := db.memo.Load(); c != nil {
		return *c
	}
	return format.Counts{}
}

func (db *DB) loadMemo() error {
	return db.file.View(func(tx *bolt.Tx) error {
		c := db.readMemo(tx)
		db.memo.Store(&c)
		return nil
	})
}

// applyMemo must precede the other changes of a transaction, which may remove the items that were counted.
func (db *DB) applyMemo(tx *format.Tx) error {
	if db.wrote.Load() && !db.config.Visitor {
		return nil
	}
	return db.applyCounts(tx, db.readMemo(tx.Raw))
}

func (db *DB) applyCounts(tx *format.Tx, c format.Counts) error {
	l := db.levels.Load()
	return db.affordable(tx.Raw, c).Apply(tx.Raw, db.config.Counter, func(key []byte) bool { return tx.Tree.Items.Get(key) != nil || l.hides(key) })
}

// SaveCounts writes the pending counts of a visitor as cheaply as possible. No other call may be in progress.
func (db *DB) SaveCounts() error {
	counts := db.takeCounts(true)
	if counts.Empty() {
		return nil
	}
	if db.keepsFormat.Load() {
		return db.saveInFormat(counts)
	}
	if db.log != nil {
		if logged, err := db.logCounts(counts); logged || err != nil {
			return err
		}
	}
	if db.addToMemo(counts) {
		return nil
	}
	now := db.clock.Now()
	return db.readError(unlessNoSpace(db.update(true, now, func(tx *format.Tx) error {
		tx.State.Time = db.timeState(now)
		return db.applyCounts(tx, counts)
	}, nil)))
}

func (db *DB) addToMemo(counts format.Counts) bool {
	const mostKeys = 70 // more cannot fit
	if len(counts.Keys) > mostKeys || db.rewrites.Load() != 0 || !db.clockIsSaved() {
		return false // a commit is due anyway
	}
	return db.setMemo(db.withMemo(counts))
}

// withMemo returns the sum of the file's memo and counts.
func (db *DB) withMemo(counts format.Counts) format.Counts {
	var all pendingCounts
	_ = db.file.View(func(tx *bolt.Tx) error { // a commit reports what is wrong
		all.add(db.readMemo(tx), db.config.Counter)
		return nil
	})
	all.add(counts, db.config.Counter)
	return all.sum
}

// setMemo replaces the memo and reports whether that was possible.
func (db *DB) setMemo(counts format.Counts) (set bool) {
	_ = db.file.View(func(tx *bolt.Tx) error { // a commit reports what is wrong
		memo, err := json.Marshal(counts)
		if set = err == nil && db.file.SetMemo(tx, memo); set {
			db.memo.Store(&counts)
		}
		return nil
	})
	return set
}
