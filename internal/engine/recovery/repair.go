package recovery

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/view"
	"github.com/idembolt/idem/internal/engine/writer"
)

// A repair writes in place what a salvage would write to a new file: it replaces each corrupt part with what the survey has found of
// it, and records in the same commit which keys may be missing. It reads the whole file, so it runs only after a call has met
// corruption, or as part of Shrink. It leaves users' buckets alone.

// Repair implements writer.Config.Repair.
func Repair(ctx context.Context, db *writer.Writer, doubtful uint64) error {
	var p plan
	err := db.File.View(func(tx *bolt.Tx) error { // holds up no writer
		s, err := surveyInPlace(ctx, db.File.Unmapped(tx))
		if err == nil {
			p = s.plan(tx)
		}
		return err
	})
	if err != nil || !p.items && len(p.values) == 0 && p.filters == nil && !db.HasRewrites() {
		if err == nil && p.abandoned {
			return db.FreeAbandoned()
		}
		return err
	}
	if p.items {
		db.File.KeepFreelist()
	}
	for _, v := range p.values {
		db.RewriteNext(v.rewrite)
	}
	err = db.UpdateOnce(writer.Ordinary, func(tx *format.Tx) error { return p.repairValues(tx, db.File.Unmapped(tx.Raw)) }, nil)
	if p.items {
		err = errors.Join(err, repairItems(ctx, db, doubtful))
	}
	return errors.Join(err, db.FreeAbandoned())
}

// surveyInPlace is surveyOpen for a repair. It fails if replacing the corrupt parts would not keep everything that salvage can.
func surveyInPlace(ctx context.Context, pages *pagewalk.Pages) (*survey, error) {
	s, err := surveyOpen(ctx, pages)
	if err == nil {
		err = s.listsTables()
	}
	return s, storage.Advise(err, storage.RunSalvage)
}

// plan is what needs a repair.
type plan struct {
	items     bool // the tree, its index or a table
	values    []valueFault
	filters   map[string][]byte // to add, by table; nil if their bucket needs no rewriting
	hashes    [][]byte          // the keys of wrong ones in that bucket. A service stores them again
	abandoned bool              // an earlier repair has not freed its pages
}

func (s *survey) plan(tx *bolt.Tx) plan {
	p := plan{values: s.valueFaults(checked.Root(tx)), filters: map[string][]byte{}, abandoned: s.hasAbandoned()}
	p.items = !s.treeIsSound() || slices.ContainsFunc(s.tables(), (*part).isCorrupt)
	for _, t := range s.tables() {
		if t.hasWrongHashes(s.pages.Root()) {
			p.hashes = append(p.hashes, t.table.HashesKey())
		}
		if t.table.HasFilter(s.pages.Root()) {
			continue
		}
		if p.filters[t.table.Key()] = t.extent.Filter; t.extent.Filter == nil && t.flaws == nil {
			var keys []string
			for key := range s.concat(t.subtrees) {
				keys = append(keys, string(key))
			}
			p.filters[t.table.Key()] = run.FilterOf(keys)
		}
	}
	if len(p.filters)+len(p.hashes) == 0 && s.current[run.FiltersBucket].Verify() == nil {
		p.filters = nil
	}
	return p
}

// treeIsSound reports whether the tree and its index are whole and agree.
func (s *survey) treeIsSound() bool {
	return s.treeMatches() && !s.tree().isCorrupt() && s.index.Verify() == nil
}

// repairValues rewrites the buckets whose missing entries change no answer. Any commit rewrites the metadata and the census.
func (p *plan) repairValues(tx *format.Tx, pages *pagewalk.Pages) error {
	for _, v := range p.values {
		if v.statistics != nil {
			if err := v.statistics.Repair(tx.Raw); err != nil {
				return err
			}
		}
	}
	if p.filters == nil {
		return nil
	}
	old, err := pages.Root().Bucket([]byte(run.FiltersBucket))
	if err != nil {
		return err
	}
	filters := make(map[string][]byte)
	old.Walk(nil, func(it pagewalk.Item) bool { filters[string(it.Key)] = it.Value; return true }, func(pagewalk.Damage) bool { return true })
	for _, t := range run.Unfinished(tx.Root, nil) { // all tables, without those that were merged since the survey
		if filter := p.filters[t.Key()]; filter != nil {
			filters[t.Key()] = filter
		}
	}
	for _, key := range p.hashes {
		delete(filters, string(key))
	}
	return replace(tx, []byte(run.FiltersBucket), filters)
}

// replace gives a top-level bucket new pages and content.
func replace(tx *format.Tx, name []byte, content map[string][]byte) error {
	b, err := checked.Replace(tx.Raw, name)
	if err != nil {
		return err
	}
	b.FillPercent = format.IndexFill
	for _, key := range slices.Sorted(maps.Keys(content)) {
		if err := b.Put([]byte(key), content[key]); err != nil {
			return err
		}
	}
	return nil
}

// rebuild is the transaction that replaces the corrupt parts.
type rebuild struct {
	*survey
	tx   *format.Tx
	kept map[string][]byte // strays
	runs run.Set           // afterwards
}

// repairItems surveys the file again, because nothing may change between the survey and the commit.
func repairItems(ctx context.Context, db *writer.Writer, doubtful uint64) error {
	var r *rebuild
	var lost format.Losses
	// Not bulk: no reader may see a new bucket without its lost ranges.
	return db.UpdateOnce(writer.Ordinary, func(tx *format.Tx) error {
		s, err := surveyInPlace(ctx, db.File.Unmapped(tx.Raw))
		if err != nil {
			return err
		}
		l := db.Current()
		s.journal, s.doubtful = journalOf(l), doubtful
		s.exact = s.pages.KnowsFree() && !s.search(s.pages.Meta()).leaked
		s.adopt()
		s.bound(tx.Now, math.MaxInt) // the keys that work now must continue to
		r = &rebuild{survey: s, tx: tx, runs: l.Runs}
		r.keepStrays()
		if err := errors.Join(r.treeAndIndex(), r.corruptTables(), ctx.Err()); err != nil { // an ended walk is incomplete
			return err
		}
		lost = slices.Clone(l.Lost)
		for _, m := range s.missing {
			if !m.IsEmpty() {
				lost = append(lost, m.LostRange)
			}
		}
		tx.Meta.Set(format.MetaLost, lost.Encode())
		tx.MarkAbandoned()
		return nil
	}, func() { db.ChangeAnswers(func(l *view.View) { l.Runs, l.Lost = r.runs, lost }) })
}

// journalOf returns the items that the file does not have yet.
func journalOf(l *view.View) map[string][]byte {
	journal := make(map[string][]byte)
	for _, it := range l.AllInMemory() {
		if it.Value == nil {
			it.Value = item.Removal(it.Key, it.Version, 0)
		}
		if !it.InFile {
			journal[string(it.Key)] = it.Value
		}
	}
	return journal
}

// keepStrays collects the strays that are newer than every sound item of their key, because their pages are about to be freed.
func (r *rebuild) keepStrays() {
	r.kept = make(map[string][]byte)
	for key, value := range r.strays {
		if v := item.Version(value); v > item.Version(r.kept[string(key)]) && v <= r.state.Version {
			r.kept[string(key)] = value
		}
	}
	if len(r.kept) == 0 {
		return
	}
	for in := range r.survivors() {
		if item.Version(in.value) >= item.Version(r.kept[string(in.key)]) {
			delete(r.kept, string(in.key))
		}
	}
	for key, value := range r.kept {
		for i := range r.missing {
			r.missing[i].Outlast([]byte(key), value)
		}
	}
}

// itemsOf returns the new content of a part. A stray goes to the newest part that has lost its key.
func (r *rebuild) itemsOf(p *part) map[string][]byte {
	items := make(map[string][]byte)
	for in := range r.merge([]*part{p}, nil) {
		items[string(in.key)] = in.value
	}
	for key, value := range r.kept {
		if i := slices.IndexFunc(r.missing, func(l partLoss) bool { return l.Covers([]byte(key)) }); r.missing[i].part == p {
			items[key] = value
		}
	}
	return items
}

// treeAndIndex rebuilds the expiry index and the totals, and the tree if it is corrupt.
func (r *rebuild) treeAndIndex() error {
	if r.treeIsSound() {
		return nil
	}
	items, index := r.itemsOf(r.tree()), make(map[string][]byte)
	if r.tree().isCorrupt() {
		if err := replace(r.tx, format.BucketTree, items); err != nil {
			return err
		}
	}
	r.tx.State.Items, r.tx.State.Bytes = 0, 0
	for key, value := range items {
		if !item.IsRemoval(value) {
			r.tx.State.Items, r.tx.State.Bytes = r.tx.State.Items+1, r.tx.State.Bytes+int64(len(value))
		}
		r.tx.Tree.Keys.Add([]byte(key))
		index[string(format.Due{At: item.Expires(value), Key: []byte(key)}.Encode())] = nil
	}
	return replace(r.tx, format.BucketExpiry, index)
}

// corruptTables replaces the corrupt tables, and saves the runs.
func (r *rebuild) corruptTables() error {
	corrupt := make(map[uint64]*part)
	for _, p := range r.tables() {
		if p.isCorrupt() {
			corrupt[p.table.ID] = p
		}
	}
	if len(corrupt) == 0 {
		return nil
	}
	before := r.runs
	r.runs = nil
	for _, old := range before {
		out := &run.Appender{Tx: r.tx.Raw, Run: &run.Run{ID: old.ID, After: old.After}}
		for _, t := range old.Tables {
			p := corrupt[t.ID]
			if p == nil {
				out.Run.Tables = append(out.Run.Tables, t)
				continue
			}
			if err := writeTable(out, r.itemsOf(p)); err != nil {
				return err
			}
			if _, err := t.Drop(r.tx.Raw); err != nil {
				return err
			}
		}
		if len(out.Run.Tables) > 0 {
			r.runs = append(r.runs, out.Run)
		}
	}
	return r.runs.Save(r.tx.Raw)
}

func writeTable(out *run.Appender, items map[string][]byte) error {
	for _, key := range slices.Sorted(maps.Keys(items)) {
		if err := out.Put([]byte(key), items[key], item.IsRemoval(items[key])); err != nil {
			return err
		}
	}
	return out.Close()
}
