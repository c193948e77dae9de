// Package engine is a key-value store with versions and expiry in one bbolt file and the write-ahead log
// beside it. It knows bytes only: what is in a value, but for its head, is its caller's business.
//
// A write is durable in the log, together with those of other callers, before it is answered. Its items stay
// in memory until a segment of the log is full and becomes a sorted run in the file. Runs are merged in the
// background, which is also when what has expired or was replaced goes. See levels for how reads find their
// way, and docs/adr for what was measured.
package engine

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"sync"
	"sync/atomic"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/groupcommit"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/platform/durable"
)

// Config configures a DB. The zero value is a service with a log of the smallest size and no limits.
type Config struct {
	// LockTimeout is how long one and the same holder of the file is waited for. Not positive means to try
	// once.
	LockTimeout time.Duration
	// Grace is how long after an opening things stay that ran out while no service had the file open.
	Grace time.Duration
	// ReadOnly opens for reading only, under a shared lock. The file must exist.
	ReadOnly bool
	// Visitor is a short-lived holder beside the service that owns the file. It has no log of its own.
	Visitor bool
	// Sharer, if not nil, makes a visitor share the file and a log with other processes.
	Sharer *Sharer
	// RequirePrivate refuses a file that other users can read or write.
	RequirePrivate bool
	// GiveUpLog opens a file whose log is lost without what only the log held.
	GiveUpLog bool
	// Scratch is for a file that need not survive a crash of the machine: nothing is synced.
	Scratch bool

	// Secret is that of a new file. Nil makes a random one.
	Secret []byte

	// MaxItems and MaxBytes refuse new keys with ErrFull, by the number of items and by the bytes of the
	// file in use. 0 means no limit.
	MaxItems, MaxBytes int64
	// SegmentBytes is the size of each of the log's two segments, a multiple of 4096.
	SegmentBytes int64

	// Keep reports of a value whose time is over that it counts all the same. It must not call the engine.
	// Nil means that none does.
	Keep func(c *clock.Clock, value []byte) bool
	// Check returns why a value cannot be read: it is damaged, or a later build has written it. Such a value is never
	// replaced. Nil means item.IsWhole.
	Check func(key, value []byte) error
	// Observe calls commit, which makes a change of these keys durable or visible, or fails. Before, a reader cannot see
	// the change; what is known of the keys is out of date afterwards. buckets are those that a transaction writes.
	// Observe must be quick beside commit, and must not call the engine. Nil calls commit only.
	Observe func(keys [][]byte, buckets []string, commit func())
	// Unresolved selects the items whose expiry is recorded, see Lapses; nil selects none. Lapsed is called with each when it is
	// removed or replaced. Neither may call the engine.
	Unresolved func(key, value []byte) bool
	Lapsed     func(key, value []byte)
	// Counter has counts that commits take along. Nil means none.
	Counter format.Counter
	// Hooks are for tests.
	Hooks Hooks
}

// Hooks let tests change what lies below the engine.
type Hooks struct {
	// Wall replaces the wall clock, see clock.System. Machine replaces all clocks of the machine. Both may be nil.
	Wall    func() time.Time
	Machine clock.Source
	// LogAfter is how many commits are made before there is a log, 0 the usual number, negative none.
	LogAfter int
	// Tap sees the database and the configuration of the log before anything is read.
	Tap func(*bolt.DB, *wal.Config)
	// Disk makes the writes and syncs of the log, and those with which an opening confirms the file.
	Disk durable.Disk
	// Commit is called around every commit of the file, Read around every Get.
	Commit, Read func(next func() error) error
	// Visible is called when a commit can be seen and the observer does not know it yet.
	Visible func()
}

// DB is an open store. All methods may be called concurrently. A write that returns nil survives a crash of
// the machine; reads see durable state only. After an outcome that nobody knows every method returns a
// *PoisonedError.
type DB struct {
	path   string
	config Config
	about  format.Identity
	file   *boltfile.File
	clock  *clock.Clock
	levels atomic.Pointer[levels]
	txs    transactions
	queue  groupcommit.Queue[*write]

	stored   atomic.Pointer[format.State] // of the file, as its last commit has left it
	census   format.SharedCensus          // of the file
	inTree   format.TreeKeys
	noCounts atomic.Uint64 // id of a transaction that has seen no counts of keys in the file
	wrote    atomic.Bool   // there was a commit since the opening
	notesMu  sync.Mutex
	notes    map[string][]byte // of the meta bucket, for the next commit to write; nil removes one

	memo    atomic.Pointer[format.Counts] // see memoCounts
	sharing sharing

	savedMachine atomic.Pointer[clock.Machine] // as of the opening or the last commit of the file
	graceTries   atomic.Int64                  // see recordGrace

	keepsFormat atomic.Bool // the file has an earlier format, and no caller has tried to change it

	rewrites  atomic.Uint32 // see rewriteCopies
	tolerated error         // corruption that the opening found and could do without

	levelsMu   sync.Mutex   // held to change levels; the runs change only within a commit of the file
	unfinished atomic.Int64 // bytes of the run that a flush is making
	dropped    atomic.Int64 // items that compaction has removed and Expire has not told of

	merging sync.RWMutex // held by Shrink while it merges, and shared by other merges
	resumed uint64       // see resumeVersions

	foundMachine clock.Machine // as the file had it at opening

	// Of whoever leads the queue.
	planned   format.State // of the last batch that was planned
	deferred  *batch       // planned, and put off
	timer     *time.Timer
	log       *wal.Log // nil until it is begun
	logAfter  int      // commits that are still made without it
	logConfig wal.Config
	flushing  *flush // the last one, or nil
	leftover  bool   // the log of an earlier holder is still there, for lack of space or until the conversion; flushing is about it

	awaitsConversion bool // see resumeHousekeeping

	logging   atomic.Bool // there is a log
	compactor *compactor  // nil for those who have none
	space     spaceState

	repairs   repairs
	poisoned  atomic.Pointer[PoisonedError]
	calls     callGate
	closing   sync.Mutex // held by Close
	shrinking sync.Mutex // held by Shrink
	closed    bool       // guarded by closing
}

// PoisonedError says what made the store refuse all further work.
type PoisonedError struct{ Cause error }

func (e *PoisonedError) Error() string { return fmt.Sprintf("the store is poisoned: %v", e.Cause) }

// Unwrap returns the cause.
func (e *PoisonedError) Unwrap() error { return e.Cause }

// Clock returns the store's clock.
func (db *DB) Clock() *clock.Clock { return db.clock }

// Secret returns random bytes that were made with the file.
func (db *DB) Secret() []byte { return db.about.Secret }

// Ready returns the error that every call would return now, or nil.
func (db *DB) Ready() error {
	if err := db.usable(); err != nil {
		return err
	}
	if db.calls.isClosed() {
		return storage.ErrClosed
	}
	return nil
}

// Get calls fn with the newest durable value of a key, expired or not, and the sum of its counts; nil if there are none. Both are valid
// during the call only, and must not be changed. Whether the value is whole is for fn to find out.
func (db *DB) Get(ctx context.Context, key []byte, fn func(value, counts []byte) error) error {
	if err := db.enter(ctx); err != nil {
		return err
	}
	defer db.calls.leave()
	get := func() error {
		return db.get(key, func(root pagewalk.Bucket, value []byte) error {
			if value == nil || db.config.Counter == nil {
				return fn(value, nil)
			}
			l := db.levels.Load()
			if !root.Exists() && !l.haveAllCounts(key) {
				return db.file.Read(func(root pagewalk.Bucket) error { return fn(value, db.countsIn(root, l).of(key)) })
			}
			return fn(value, db.countsIn(root, l).of(key))
		})
	}
	if db.config.Hooks.Read != nil {
		return db.readError(db.config.Hooks.Read(get))
	}
	return db.readError(get())
}

// Scan calls fn for items whose key begins with prefix and is greater than after, in the order of their keys, expired
// ones included, until it returns false. Values and counts are as for Get. It is not a snapshot. While fn runs the file may have to
// grow: the caller looks at a few items at a time.
func (db *DB) Scan(ctx context.Context, prefix, after []byte, fn func(key, value, counts []byte) bool) error {
	if err := db.enter(ctx); err != nil {
		return err
	}
	defer db.calls.leave()
	return db.readError(db.scan(prefix, after, fn))
}

// Info is what there is to know of a store beside its items.
type Info struct {
	ID      string
	Format  int
	Created time.Time
	Stat    fs.FileInfo
	Wide    bool // other users can read or write the file
	// Used is how many bytes of the file are in use, or will be when the log is flushed and what has expired is
	// gone; Items and Bytes are what there is of items.
	Used, Items, Bytes int64
	Runs, Tables       int
	Version            uint64        // of the newest durable change, in the log or in the file
	Flushed            uint64        // how many segments of the log have become part of the file
	Ahead              time.Duration // of the store's time before the wall clock; negative if it is behind
	// Tolerated is corruption that the opening found and could do without, or nil.
	Tolerated error
	// NoLog is why a service works without a log although it should have one, or "".
	NoLog string
	// SnapshotOf is the ID of the store that the file is a snapshot of, made at SnapshotAt, or "" if it is none or was
	// written to since.
	SnapshotOf string
	SnapshotAt time.Time
}

// Info describes the store.
func (db *DB) Info(ctx context.Context) (Info, error) {
	if err := db.enter(ctx); err != nil {
		return Info{}, err
	}
	defer db.calls.leave()
	stat, err := db.file.Stat()
	if err != nil {
		return Info{}, err
	}
	total, runs := db.totals(), db.levels.Load().runs
	info := Info{
		ID: hex.EncodeToString(db.about.ID[:]), Created: db.about.Created, Stat: stat, Wide: db.file.IsWide(),
		Used: db.used(), Items: total.Items, Bytes: total.Bytes, Runs: len(runs), Tolerated: cmp.Or(db.tolerated, db.file.CorruptAtOpening()),
		Ahead: -max(db.clock.Observe().Round(time.Second), -math.MaxInt64),
	}
	for _, r := range runs {
		info.Tables += len(r.Tables)
	}
	for _, s := range db.levels.Load().segments() { // before the file: a flush moves versions from here to there
		if last := s.last.Load(); last != nil {
			info.Version = max(info.Version, last.Version)
		}
	}
	newer, noted := db.noted(format.MetaNoLog)
	err = db.file.Read(func(root pagewalk.Bucket) error {
		meta, err := format.LoadMeta(root)
		if err != nil {
			return err
		}
		s, err := format.DecodeState(meta.Get(format.MetaState))
		if err == nil {
			info.Format, info.Version, info.Flushed = meta.Format(), max(info.Version, s.Version), s.Flushed
			info.NoLog = string(meta.Get(format.MetaNoLog))
			if from, ok := format.DecodeOrigin(meta.Get(format.MetaOrigin)); ok {
				info.SnapshotOf, info.SnapshotAt = hex.EncodeToString(from.ID[:]), db.foundMachine.Wall(from.At)
			}
		}
		return err
	})
	if noted {
		info.NoLog = string(newer)
	}
	return info, db.readError(err)
}

// totals returns what there is of items. Some that have expired may still count, see census.
func (db *DB) totals() format.Tally {
	sum := db.census.Alive(db.clock)
	for _, s := range db.levels.Load().segments() {
		sum = sum.Plus(s.census.Alive(db.clock))
	}
	return format.Tally{Items: max(0, sum.Items), Bytes: max(0, sum.Bytes)}
}

// used returns how many bytes of the file are in use, as if the log were flushed and the runs merged.
func (db *DB) used() int64 {
	used := db.file.Used() - db.unfinished.Load() + db.totals().Bytes - db.stored.Load().Bytes
	for _, r := range db.levels.Load().runs {
		used -= r.Bytes()
	}
	return max(0, used)
}

// enter begins a call, which ends with calls.leave: Close waits for it.
func (db *DB) enter(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	open := db.calls.enter()
	err := db.usable()
	switch {
	case open && err != nil:
		db.calls.leave()
	case !open && err == nil:
		return storage.ErrClosed
	}
	return err
}

// usable returns the error of a store that is poisoned.
func (db *DB) usable() error {
	if p := db.poisoned.Load(); p != nil {
		return p
	}
	return nil
}

// poison makes every later call fail with the cause and returns the error for this one. The first cause stays.
func (db *DB) poison(cause error) error {
	db.poisoned.CompareAndSwap(nil, &PoisonedError{boltfile.Explain(cause)})
	return db.poisoned.Load()
}

// checkIdentity poisons the store if the file at its path is not the one that is open.
func (db *DB) checkIdentity() error {
	if err := db.file.CheckIdentity(); err != nil {
		return db.poison(err)
	}
	return nil
}

// readError poisons the store if reading went beyond a damaged item: after a fault the file is not the one that was opened, or bbolt makes no
// sense of it, and after a failed commit what a read would see may not be on disk.
func (db *DB) readError(err error) error {
	if err != nil && (boltfile.IsFault(err) || errors.Is(err, boltfile.ErrUnknown)) {
		return db.poison(err)
	}
	if err != nil {
		db.repairs.notice(err)
	}
	return boltfile.Explain(err)
}

// observe commits while the observer looks on.
func (db *DB) observe(keys [][]byte, buckets []string, commit func()) {
	if db.config.Observe == nil {
		commit()
		return
	}
	db.config.Observe(keys, buckets, func() {
		commit()
		if db.config.Hooks.Visible != nil {
			db.config.Hooks.Visible()
		}
	})
}

// commitKind says how a transaction of the file is made.
type commitKind int

const (
	commitOrdinary commitKind = iota
	commitBulk                // see boltfile.File.Update
	commitInFormat            // rewrites nothing, so it may change only the metadata
)

// updateOnce makes one transaction of the file, which brings its state up to date. done is as for boltfile.File.Update, and may
// be nil.
func (db *DB) updateOnce(kind commitKind, now time.Time, fn func(*format.Tx) error, done func()) error {
	if err := db.Pending(nil)(); err != nil { // the commit may depend on any batch
		return err
	}
	var next format.State // escapes to readers
	var machine *clock.Machine
	var rewrites uint32
	notes := db.takeNotes()
	err := db.file.Update(kind == commitBulk, func(tx *bolt.Tx) error {
		next = *db.stored.Load()
		if next.Version < db.resumed {
			db.writeFence()
			next.Version = db.resumed
		}
		if kind != commitInFormat {
			rewrites = db.rewrites.Load()
		}
		meta, err := format.LoadMeta(checked.Root(tx))
		if err != nil {
			return err
		}
		if err := format.Rewrite(tx, meta, rewrites, &db.census, db.clock); err != nil {
			return err
		}
		machine = db.putMachine(meta)
		if err := fn(format.NewTx(tx, &next, meta, db.levels.Load().runs, &db.inTree, now)); err != nil {
			return err
		}
		meta.Set(format.MetaState, next.Encode())
		maps.Copy(meta, notes)
		return meta.Put(tx)
	}, func() {
		db.rewrites.And(^rewrites)
		if kind != commitInFormat {
			db.keepsFormat.Store(false)
		}
		db.stored.Store(&next)
		db.savedMachine.Store(machine)
		db.wrote.Store(true)
		db.memo.Store(nil)
		notes = nil
		if done != nil {
			done()
		}
	})
	db.keepNotes(notes)
	return err
}

// note has the next commit write an entry of the meta bucket, or remove it if value is nil.
func (db *DB) note(name, value []byte) {
	db.notesMu.Lock()
	defer db.notesMu.Unlock()
	if db.notes == nil {
		db.notes = make(map[string][]byte)
	}
	db.notes[string(name)] = value
}

// keepNotes gives back what a failed commit has taken.
func (db *DB) keepNotes(notes map[string][]byte) {
	db.notesMu.Lock()
	defer db.notesMu.Unlock()
	for name, value := range notes {
		if db.notes == nil {
			db.notes = make(map[string][]byte)
		}
		if _, newer := db.notes[name]; !newer {
			db.notes[name] = value
		}
	}
}

func (db *DB) takeNotes() map[string][]byte {
	db.notesMu.Lock()
	defer db.notesMu.Unlock()
	notes := db.notes
	db.notes = nil
	return notes
}

// noted returns what the next commit will write for a name, and whether it will.
func (db *DB) noted(name []byte) (value []byte, will bool) {
	db.notesMu.Lock()
	defer db.notesMu.Unlock()
	value, will = db.notes[string(name)]
	return value, will
}
