package engine

import (
	"bytes"
	"errors"
	"fmt"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/sealed"
)

// Bits of DB.rewrites: the parts of the file that the next commit writes anew, because they are corrupt or have an earlier format.
const (
	rewriteCopies = 1 << iota // the metadata, the run list and the table descriptors; also creates missing statistics
	rewriteCensus
)

// rewrite is the first step of a commit, so a conversion to the current format is atomic.
func (db *DB) rewrite(tx *bolt.Tx, m metadata, parts uint32) error {
	if parts&rewriteCopies != 0 {
		if err := errors.Join(m.reset(tx), run.Rewrite(tx)); err != nil {
			return err
		}
		for _, name := range [][]byte{bucketCounts, bucketHours} {
			if _, err := checked.Create(tx, name); err != nil {
				return err
			}
		}
	}
	if parts&rewriteCensus != 0 {
		if _, err := checked.Empty(tx, bucketCensus); err != nil {
			return err
		}
		if err := db.census.copy().apply(tx, db.clock); err != nil {
			return err
		}
	}
	return nil
}

// checkCopies returns what is wrong with either copy of the values that the store depends on.
func checkCopies(root pagewalk.Bucket, m metadata, runs bool) error {
	if m.format() < fileFormat {
		return nil
	}
	_, problem := metaMirror.Read(root, string(metaFormat))
	if number, _ := root.Readable(bucketMeta).Get(metaFormat, nil); problem == nil && !bytes.Equal(number.Value, m.get(metaFormat)) {
		problem = fmt.Errorf("bucket %s: the format number is corrupt", bucketMeta)
	}
	if !runs {
		return problem
	}
	return errors.Join(problem, run.CheckCopies(root))
}

// surveyValues returns the steps that repair the metadata and the statistics.
func (db *DB) surveyValues(tx *bolt.Tx) (steps []func(*rebuild) error) {
	if m, err := loadMeta(checked.Root(tx)); err == nil && checkCopies(checked.Root(tx), m, true) != nil {
		db.rewrites.Or(rewriteCopies)
	}
	if storedCensus.check(checked.Root(tx)) != nil {
		db.rewrites.Or(rewriteCensus)
	}
	if db.rewrites.Load() != 0 {
		steps = append(steps, func(*rebuild) error { return nil }) // any commit rewrites them
	}
	for _, s := range []statistics{storedNotes, storedHours} {
		if s.check(checked.Root(tx)) != nil {
			steps = append(steps, func(r *rebuild) error { return s.repair(r.tx) })
		}
	}
	return steps
}

// values verifies the checksums of everything but items.
func (k *check) values() {
	problems := []error{storedNotes.check(checked.Root(k.tx)), storedHours.check(checked.Root(k.tx))}
	if m, err := loadMeta(checked.Root(k.tx)); err == nil && m.format() > firstFormat { // tree reports the error
		problems = append(problems, checkCopies(checked.Root(k.tx), m, true), storedCensus.check(checked.Root(k.tx)))
	}
	for _, problem := range problems {
		if problem != nil {
			k.Report(AreaTotals, nil, fmt.Errorf("%w; no record is affected, and idemctl compact repairs it", problem))
		}
	}
	root, reported := checked.Root(k.tx), func(pagewalk.Damage) bool { return true }
	root.Walk(nil, func(bucket pagewalk.Item) bool {
		if !bucket.Nested || bytes.HasPrefix(bucket.Key, []byte(ReservedPrefix)) {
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
