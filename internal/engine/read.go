package engine

import (
	"context"
	"encoding/hex"
	"io/fs"
	"math"
	"time"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/recovery"
	"github.com/idembolt/idem/internal/engine/view"
)

// Reader returns the read path of the store, which also has its clock, identity, health, counts and lost ranges.
func (db *DB) Reader() *view.Reader { return db.reader }

// Clock returns the store's clock.
func (db *DB) Clock() *clock.Clock { return db.reader.Clock }

// Get calls fn with the newest durable value of a key, expired or not, and the sum of its counts; nil if there are none. Both are valid
// during the call only, and must not be changed. Whether the value is whole is for fn to find out.
func (db *DB) Get(ctx context.Context, key []byte, fn func(value, counts []byte) error) error {
	if err := db.reader.Health.Enter(ctx); err != nil {
		return err
	}
	defer db.reader.Health.Leave()
	return db.holder.get(key, fn)
}

// Scan calls fn for items whose key begins with prefix and is greater than after, in the order of their keys, expired
// ones included, until it returns false. Values and counts are as for Get. It is not a snapshot. While fn runs the file may have to
// grow: the caller looks at a few items at a time.
func (db *DB) Scan(ctx context.Context, prefix, after []byte, fn func(key, value, counts []byte) bool) error {
	if err := db.reader.Health.Enter(ctx); err != nil {
		return err
	}
	defer db.reader.Health.Leave()
	return db.holder.scan(prefix, after, fn)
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
	Version            uint64        // of the newest durable change, in the journal or in the file
	Flushed            uint64        // how many segments of the log have become part of the file
	Ahead              time.Duration // how far the store's time is ahead of the wall clock; negative if behind
	// Tolerated is harmless corruption that the opening found, or nil.
	Tolerated error
	// NoLog is why a service works without a log although it should have one, or "".
	NoLog string
	// NearLimit reports that the file is almost as large as this process can map.
	NearLimit bool
	// SnapshotOf is the ID of the store that the file is a snapshot of, made at SnapshotAt, or "" if it is none or was
	// written to since.
	SnapshotOf string
	SnapshotAt time.Time
}

// LacksSpaceForLog reports whether NoLog is due to a full disk.
func (i *Info) LacksSpaceForLog() bool { return boltfile.NamesNoSpace(i.NoLog) }

// unknownTotal replaces each total that was not summed. It exceeds every bound on a small store.
const unknownTotal = math.MaxInt64

// Info describes the store.
func (db *DB) Info(ctx context.Context) (Info, error) { return db.info(ctx, true) }

// BriefInfo is Info, except that Used, Items and Bytes are math.MaxInt64 unless they are in memory.
// Summing them reads an entry for every minute in which an item expires.
func (db *DB) BriefInfo(ctx context.Context) (Info, error) { return db.info(ctx, false) }

func (db *DB) info(ctx context.Context, needsTotals bool) (Info, error) {
	if err := db.reader.Health.Enter(ctx); err != nil {
		return Info{}, err
	}
	defer db.reader.Health.Leave()
	info := Info{Used: unknownTotal, Items: unknownTotal, Bytes: unknownTotal}
	if db.reader.HasCensus() || needsTotals {
		total, tolerated, err := db.reader.ReadTotals()
		if err != nil {
			return Info{}, db.reader.Health.ReadError(err)
		}
		info.Used, info.Items, info.Bytes, info.Tolerated = db.reader.Used(total), total.Items, total.Bytes, tolerated
	}
	runs := db.reader.Current().Runs
	info.ID, info.Created = hex.EncodeToString(db.reader.About.ID[:]), db.reader.About.Created
	info.Runs = len(runs)
	info.Ahead = -max(db.reader.Clock.Observe().Round(time.Second), -math.MaxInt64)
	for _, r := range runs {
		info.Tables += len(r.Tables)
	}
	for _, s := range db.reader.Current().Segments() { // before the file: a flush moves versions from here to there
		if last := s.Last.Load(); last != nil {
			info.Version = max(info.Version, last.Version)
		}
	}
	err := db.reader.ReadBuckets(func(root pagewalk.Bucket) error {
		meta, err := format.LoadMeta(root)
		if err != nil {
			return err
		}
		s, err := format.DecodeState(meta.Get(format.MetaState))
		if err == nil {
			info.Format, info.Version, info.Flushed = meta.Format(), max(info.Version, s.Version), s.Flushed
			info.NoLog = string(meta.Get(format.MetaNoLog))
			if from, ok := format.DecodeOrigin(meta.Get(format.MetaOrigin)); ok {
				info.SnapshotOf, info.SnapshotAt = hex.EncodeToString(from.ID[:]), db.reader.FoundMachine.Wall(from.At)
			}
		}
		return err
	})
	if err != nil {
		return info, db.reader.Health.ReadError(err)
	}
	err = db.holder.describe(&info)
	return info, err
}

// Version returns the highest version that the file itself has.
func (db *DB) Version() uint64 { return db.reader.Stored().Version }

// Check is recovery.Check.
func (db *DB) Check(ctx context.Context, to recovery.Checker) (recovery.Checked, error) {
	return db.holder.check(ctx, to)
}
