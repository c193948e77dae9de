package recovery

import (
	"bytes"
	"cmp"
	"errors"
	"iter"
	"maps"
	"slices"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/sealed"
	"github.com/idembolt/idem/internal/engine/view"
	"github.com/idembolt/idem/internal/engine/writer"
)

// This file writes the new store of a salvage.

const (
	// salvageChunk is about how many bytes one transaction copies.
	salvageChunk = 1 << 20
	// maxExceptions bounds the known keys of a lost range, because every commit rewrites them. Further keys fail closed.
	maxExceptions = 1024
)

// partLoss is a lost range of a part, or of the whole file if that is nil.
type partLoss struct {
	format.LostRange
	part *part
}

type salvageWriter struct {
	*salvage
	db        *writer.Writer
	missing   []partLoss
	inherited format.Losses // of the source, and of its journal
}

func (s *salvage) write(path string) (err error) {
	w := &salvageWriter{salvage: s}
	if w.db, err = s.create(path); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, w.db.Close()) }()
	for _, step := range []func() error{w.findLosses, w.writeRun, w.writeStrays, w.writeBuckets, w.finish} {
		if err := cmp.Or(step(), s.ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

// create returns an empty store that continues the secret, time and versions of the source.
func (s *salvage) create(path string) (*writer.Writer, error) {
	config := writer.Config{Visitor: true, Scratch: true, Grace: time.Minute, Secret: s.meta.Get(format.MetaSecret)} // any grace keeps the downtimes
	db, _, err := writer.Open(s.ctx, path, config)
	if err != nil {
		return nil, err
	}
	db.Note(format.MetaMachine, s.meta.Get(format.MetaMachine))
	if created := s.meta.Get(format.MetaCreated); len(created) == 8 {
		db.Note(format.MetaCreated, created)
	}
	err = db.Update(writer.Bulk, func(tx *format.Tx) error {
		tx.State.Version, tx.State.Time = format.ResumeVersion(s.newest.Version, s.newest.Time.Now, time.Now()), s.newest.Time
		return nil
	}, nil)
	if err = errors.Join(err, db.Close()); err != nil {
		return nil, err
	}
	db, _, err = writer.Open(s.ctx, path, config)
	return db, err
}

func (w *salvageWriter) findLosses() (err error) {
	if w.inherited, err = format.DecodeLost(w.meta.Get(format.MetaLost)); err != nil {
		return err
	}
	everything := format.LostRange{Until: w.db.Clock.Now().Add(format.UnknownRetention)}.Prepared()
	if w.fileUnknown {
		w.missing = []partLoss{{everything, nil}}
		return nil
	}
	if w.journalUnknown {
		w.inherited = append(w.inherited, everything)
	}
	until := cmp.Or(w.lastExpiry(), everything.Until)
	for _, p := range w.parts {
		for _, r := range w.lostRanges(p, until) {
			w.missing = append(w.missing, partLoss{r.Prepared(), p})
		}
	}
	return nil
}

func (w *salvageWriter) isMissing(key []byte) bool {
	return slices.ContainsFunc(w.missing, func(l partLoss) bool { return l.Covers(key) })
}

// stream is the next item of a subtree.
type stream struct {
	part       *part
	key, value []byte
	next       func() (key, value []byte, ok bool)
}

// newestItems yields the newest item of each key, in key order. It goes by version, because the order of the runs may be lost.
func (w *salvageWriter) newestItems(yield func(key, value []byte) bool) {
	var streams []*stream // in reverse order
	advance := func(s *stream) {
		var ok bool
		if s.key, s.value, ok = s.next(); ok {
			i, _ := slices.BinarySearchFunc(streams, s, func(a, b *stream) int { // a tombstone can have the version of what it hides
				return cmp.Or(bytes.Compare(b.key, a.key), cmp.Compare(item.Version(a.value), item.Version(b.value)), len(b.value)-len(a.value))
			})
			streams = slices.Insert(streams, i, s)
		}
	}
	keys := slices.Sorted(maps.Keys(w.journal))
	advance(&stream{part: &part{rank: journalRank}, next: func() (key, value []byte, ok bool) {
		if ok = len(keys) > 0; ok {
			key, value, keys = []byte(keys[0]), w.journal[keys[0]], keys[1:]
		}
		return key, value, ok
	}})
	for _, p := range w.parts {
		first := min(1, len(p.subtrees))
		for _, ordered := range [][]pagewalk.Bucket{p.subtrees[:first], p.subtrees[first:]} {
			next, stop := iter.Pull2(w.concat(ordered))
			defer stop()
			advance(&stream{part: p, next: next})
		}
	}
	for last := []byte(nil); len(streams) > 0; {
		s := streams[len(streams)-1]
		streams = streams[:len(streams)-1]
		if !bytes.Equal(s.key, last) && string(s.key) > s.part.after {
			last = s.key
			if w.except(s); !yield(s.key, s.value) {
				return
			}
		}
		advance(s)
	}
}

func (w *salvageWriter) concat(subtrees []pagewalk.Bucket) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		for _, b := range subtrees {
			for key, value := range w.soundItems(b, func(format.LostRange, error) {}) {
				if !yield(key, value) {
					return
				}
			}
		}
	}
}

// except removes a key from the losses that cannot have held a newer item.
func (w *salvageWriter) except(s *stream) {
	for i := range w.missing {
		l := &w.missing[i]
		if l.part == nil || len(l.Except) == maxExceptions || !l.Covers(s.key) {
			continue
		}
		if s.part == l.part || s.part.rank < l.part.rank && (l.part.rank != treeRank || item.Version(s.value) > w.state.Version) {
			l.Except = append(l.Except, string(s.key))
		}
	}
}

// inChunks calls put for each pair, in transactions of bounded size. end, unless nil, is called before each commit.
func (w *salvageWriter) inChunks(pairs iter.Seq2[[]byte, []byte], put func(tx *format.Tx, key, value []byte) error, end func(*bolt.Tx) error) error {
	next, stop := iter.Pull2(pairs)
	defer stop()
	for key, value, ok := next(); ok; {
		size := 0
		err := w.db.Update(writer.Bulk, func(tx *format.Tx) error {
			if size > 0 {
				return boltfile.ErrNoSpace // the commit is being retried, but its pairs are consumed
			}
			for ; ok && size < salvageChunk; key, value, ok = next() {
				if err := put(tx, key, value); err != nil {
					return err
				}
				size += max(256, len(key)+len(value))
			}
			if end == nil {
				return nil
			}
			return end(tx.Raw)
		}, nil)
		if err != nil {
			return err
		}
	}
	return nil
}

// writeRun writes the items as one run.
func (w *salvageWriter) writeRun() error {
	made, counted := &run.Run{}, make(format.Census)
	out := run.Appender{Run: made}
	return w.inChunks(w.newestItems, func(tx *format.Tx, key, value []byte) (err error) {
		switch missing := w.isMissing(key); {
		case item.IsRemoval(value) && !missing:
			return nil
		case item.IsRemoval(value): // it keeps older strays out
			value = item.Removal(key, item.Version(value), 0)
		case missing || w.inherited.Covers(key):
			counted.Enter(value, tx.Now)
			w.Withheld++
		default:
			counted.Enter(value, tx.Now)
			w.Records++
		}
		if out.Tx = tx.Raw; made.ID == 0 {
			if made.ID, err = run.NewID(tx.Raw); err != nil {
				return err
			}
		}
		tx.State.Version = max(tx.State.Version, item.Version(value))
		return out.Put(key, value, false)
	}, func(tx *bolt.Tx) error {
		if err := out.Close(); err != nil || made.ID == 0 {
			return err
		}
		defer clear(counted)
		out = run.Appender{Run: made}
		w.db.Change(func(l *view.View) { l.Runs = run.Set{made} })
		return errors.Join(run.Set{made}.Save(tx), counted.Apply(tx, w.db.Clock))
	})
}

// writeStrays adds, for keys that fail closed, the newest item on any page that may be in use. Once an operator accepts the loss,
// replaying it is better than running the work again.
func (w *salvageWriter) writeStrays() error {
	if len(w.missing) == 0 {
		return nil
	}
	pages, counted := w.pages, make(format.Census)
	if w.fileUnknown {
		pages = w.all
	}
	return w.inChunks(func(yield func(key, value []byte) bool) {
		for it := range w.leaves(pages) {
			if item.IsWhole(it.Key, it.Value) && w.isMissing(it.Key) && !yield(it.Key, bytes.Clone(it.Value)) {
				return
			}
		}
	}, func(tx *format.Tx, key, value []byte) (err error) {
		old := tx.Tree.Items.Get(key)
		if old == nil {
			old, err = w.db.Current().Runs.Find(tx.Root, key)
		}
		if err != nil || item.Version(old) >= item.Version(value) {
			return err
		}
		if old != nil && !item.IsRemoval(old) {
			counted.Leave(w.db.Clock, old, tx.Now)
			w.Withheld--
		}
		c := format.Change{Key: key, Version: item.Version(value), Hides: true}
		if tx.State.Version = max(tx.State.Version, c.Version); !item.IsRemoval(value) {
			c.Value = value
			counted.Enter(value, tx.Now)
			w.Withheld++
		}
		return tx.Tree.Apply(&c)
	}, func(tx *bolt.Tx) error {
		defer clear(counted)
		return counted.Apply(tx, w.db.Clock)
	})
}

// writeBuckets copies the application's buckets and the statistics.
func (w *salvageWriter) writeBuckets() error {
	for _, b := range w.plain {
		var err error
		switch {
		case b.name == string(format.BucketCounts) || b.name == string(format.BucketHours):
			err = w.writeStatistics(b)
		case !b.isInternal():
			err = w.writeBucket(b)
			if err == nil && b.subtrees == nil {
				err = w.writeBucket(&plainBucket{name: lostAndFound + b.name, subtrees: []pagewalk.Bucket{b.earlier}})
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// entries yields the values in the sound leaves of a bucket, without those that are evidently corrupt.
func (w *salvageWriter) entries(b *plainBucket) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		more := true
		for _, subtree := range b.subtrees {
			_ = w.each(subtree, func(it pagewalk.Item) { // the survey has reported it
				if it.Nested || len(it.Key) > bolt.MaxKeySize || sealed.IsCorruptJSON(it.Key, it.Value) {
					b.holes = []format.LostRange{{}}
					w.problem("bucket %s: entry %.60q is unreadable", b.name, it.Key)
				} else {
					more = more && yield(it.Key, it.Value)
				}
			})
		}
	}
}

func (w *salvageWriter) writeStatistics(b *plainBucket) error {
	return w.inChunks(w.entries(b), func(tx *format.Tx, key, value []byte) error {
		if w.meta != nil && w.meta.Format() < format.Current {
			value = sealed.Seal(key, value)
		} else if _, ok := sealed.Open(key, value); !ok {
			return nil
		}
		return tx.Raw.Bucket([]byte(b.name)).Put(key, value)
	}, nil)
}

func (w *salvageWriter) writeBucket(b *plainBucket) error {
	err := w.db.Update(writer.Bulk, func(tx *format.Tx) error {
		made, err := tx.Raw.CreateBucketIfNotExists([]byte(b.name))
		if err != nil {
			return err
		}
		return made.SetSequence(b.sequence)
	}, nil)
	if err != nil {
		return err
	}
	entries := 0
	err = w.inChunks(w.entries(b), func(tx *format.Tx, key, value []byte) error {
		made := tx.Raw.Bucket([]byte(b.name))
		made.FillPercent = format.IndexFill
		entries++
		return made.Put(key, value)
	}, nil)
	w.Buckets = append(w.Buckets, SalvagedBucket{b.name, entries, len(b.holes) > 0})
	return err
}

// finish records the losses.
func (w *salvageWriter) finish() error {
	lost := w.inherited
	for _, l := range w.missing {
		lost = append(lost, l.LostRange)
	}
	if err := w.db.Lose(w.ctx, lost...); err != nil {
		return err
	}
	if w.Lost = w.db.Lost(); len(w.Lost) > 0 {
		w.Accept, w.Offset = format.Losses(w.Lost).Name(), w.db.Clock.Observe()
	}
	w.Complete = len(w.Lost) == 0 && w.outdated == nil && !slices.ContainsFunc(w.Buckets, func(b SalvagedBucket) bool { return b.Damaged })
	return nil
}
