package recovery

import (
	"bytes"
	"fmt"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/sealed"
	"github.com/idembolt/idem/internal/engine/writer"
)

// surveyValues returns the steps that repair the metadata and the statistics.
func surveyValues(db *writer.Writer, tx *bolt.Tx) (steps []func(*rebuild) error) {
	if m, err := format.LoadMeta(checked.Root(tx)); err == nil && format.CheckCopies(checked.Root(tx), m, true) != nil {
		db.Rewrites.Or(format.RewriteCopies)
	}
	if format.StoredCensus.Check(checked.Root(tx)) != nil {
		db.Rewrites.Or(format.RewriteCensus)
	}
	if db.Rewrites.Load() != 0 {
		steps = append(steps, func(*rebuild) error { return nil }) // any commit rewrites them
	}
	for _, s := range []format.Statistics{format.StoredNotes, format.StoredHours} {
		if s.Check(checked.Root(tx)) != nil {
			steps = append(steps, func(r *rebuild) error { return s.Repair(r.tx.Raw) })
		}
	}
	return steps
}

// values verifies the checksums of everything but items.
func (k *check) values() {
	problems := []error{format.StoredNotes.Check(checked.Root(k.tx)), format.StoredHours.Check(checked.Root(k.tx))}
	if m, err := format.LoadMeta(checked.Root(k.tx)); err == nil && m.Format() > format.First { // tree reports the error
		problems = append(problems, format.CheckCopies(checked.Root(k.tx), m, true), format.StoredCensus.Check(checked.Root(k.tx)))
	}
	for _, problem := range problems {
		if problem != nil {
			k.Report(AreaTotals, nil, fmt.Errorf("%w; no record is affected, and idemctl compact repairs it", problem))
		}
	}
	root, reported := checked.Root(k.tx), func(pagewalk.Damage) bool { return true }
	root.Walk(nil, func(bucket pagewalk.Item) bool {
		if !bucket.Nested || bytes.HasPrefix(bucket.Key, []byte(format.ReservedPrefix)) {
			return true
		}
		root.Open(bucket).Walk(nil, func(it pagewalk.Item) bool {
			if sealed.IsCorruptJSON(it.Key, it.Value) {
				k.Report(AreaTotals, nil, fmt.Errorf("bucket %q: the checksum of %q does not match, so the outbox will not use it", bucket.Key, it.Key))
			}
			return k.goOn(len(it.Value)) == nil
		}, reported)
		return true
	}, reported)
}
