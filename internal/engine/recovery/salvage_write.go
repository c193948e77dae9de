package recovery

import (
	"cmp"
	"errors"
	"iter"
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

type salvageWriter struct {
	*salvage
	db        *writer.Writer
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
	config := writer.Config{Visitor: true, Scratch: true, Grace: format.Grace{Period: time.Minute}, Secret: s.meta.Get(format.MetaSecret)} // any grace keeps the downtimes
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
	if w.journalUnknown && !w.fileUnknown {
		w.inherited = append(w.inherited, everything(w.db.Clock.Now()))
	}
	w.bound(w.db.Clock.Now(), maxExceptions)
	return nil
}

func (w *salvageWriter) newestItems(yield func(key, value []byte) bool) {
	for in := range w.merge(w.parts, w.journal) {
		if !yield(in.key, in.value) {
			return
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
		w.db.Change(func(l *view.View) { l.Runs = run.Set{made} })
		return errors.Join(run.Set{made}.Save(tx), counted.Apply(tx, w.db.Clock))
	})
}

// writeStrays adds the strays that are newer than what the run has.
func (w *salvageWriter) writeStrays() error {
	counted := make(format.Census)
	return w.inChunks(w.strays, func(tx *format.Tx, key, value []byte) (err error) {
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
	if err := w.db.Lose(lost...); err != nil {
		return err
	}
	if w.Lost = w.db.Lost(); len(w.Lost) > 0 {
		w.Accept, w.Offset = format.Losses(w.Lost).Name(), w.db.Clock.Observe()
	}
	w.Complete = len(w.Lost) == 0 && w.outdated == nil && !slices.ContainsFunc(w.Buckets, func(b SalvagedBucket) bool { return b.Damaged })
	return nil
}
