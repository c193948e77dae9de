package engine

import (
	"encoding/json"

	bolt "go.etcd.io/bbolt"
)

// Counts do not justify a commit. A visitor that has nothing else to write adds them to the file's memo, and the next commit of any
// process moves them to their buckets.

func (db *DB) readMemo(tx *bolt.Tx) Counts {
	var c Counts
	if memo := db.file.Memo(tx); len(memo) == 0 || db.config.Counter == nil || json.Unmarshal(memo, &c) != nil {
		return Counts{}
	}
	return c
}

// memoCounts returns the memo as of the opening or of this process's last write.
func (db *DB) memoCounts() Counts {
	if c := db.memo.Load(); c != nil {
		return *c
	}
	return Counts{}
}

func (db *DB) loadMemo() error {
	return db.file.View(func(tx *bolt.Tx) error {
		c := db.readMemo(tx)
		db.memo.Store(&c)
		return nil
	})
}

// applyMemo must precede the other changes of a transaction, which may remove the items that were counted.
func (db *DB) applyMemo(tx *bolt.Tx, t tree) error {
	if db.wrote.Load() && !db.config.Visitor {
		return nil
	}
	return db.applyCounts(tx, t, db.readMemo(tx))
}

func (db *DB) applyCounts(tx *bolt.Tx, t tree, c Counts) error {
	l := db.levels.Load()
	return db.affordable(tx, c).apply(tx, db.config.Counter, func(key []byte) bool { return t.items.Get(key) != nil || l.hides(key) })
}

// SaveCounts writes the pending counts of a visitor as cheaply as possible. No other call may be in progress.
func (db *DB) SaveCounts() error {
	counts := db.takeCounts(true)
	if counts.empty() {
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
	return db.readError(unlessNoSpace(db.update(true, now, func(tx *bolt.Tx, t tree) error {
		t.state.time = db.timeState(now)
		return db.applyCounts(tx, t, counts)
	}, nil)))
}

func (db *DB) addToMemo(counts Counts) bool {
	const mostKeys = 70 // more cannot fit
	if len(counts.Keys) > mostKeys || db.rewrites.Load() != 0 || !db.clockIsSaved() {
		return false // a commit is due anyway
	}
	return db.setMemo(db.withMemo(counts))
}

// withMemo returns the sum of the file's memo and counts.
func (db *DB) withMemo(counts Counts) Counts {
	var all pendingCounts
	_ = db.file.View(func(tx *bolt.Tx) error { // a commit reports what is wrong
		all.add(db.readMemo(tx), db.config.Counter)
		return nil
	})
	all.add(counts, db.config.Counter)
	return all.sum
}

// setMemo replaces the memo and reports whether that was possible.
func (db *DB) setMemo(counts Counts) (set bool) {
	_ = db.file.View(func(tx *bolt.Tx) error { // a commit reports what is wrong
		memo, err := json.Marshal(counts)
		if set = err == nil && db.file.SetMemo(tx, memo); set {
			db.memo.Store(&counts)
		}
		return nil
	})
	return set
}
