package recovery

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/sealed"
)

// valueFault is corruption that affects no record, with one of two ways to repair it.
type valueFault struct {
	err        error
	rewrite    uint32 // for writer.Writer.RewriteNext
	statistics *format.Statistics
}

// valueFaults verifies the checksums of the metadata and the statistics.
func (s *survey) valueFaults(root pagewalk.Bucket) []valueFault {
	all := []valueFault{{err: format.StoredNotes.Check(root), statistics: &format.StoredNotes}, {err: format.StoredHours.Check(root), statistics: &format.StoredHours}}
	if s.meta.Format() > format.First {
		all = append(all, valueFault{err: format.CheckCopies(root, s.meta, true), rewrite: format.RewriteCopies},
			valueFault{err: format.CheckCensus(root), rewrite: format.RewriteCensus})
	}
	return slices.DeleteFunc(all, func(v valueFault) bool { return v.err == nil })
}

// values verifies the checksums of everything but items.
func (k *check) values(s *survey) {
	for _, v := range s.valueFaults(checked.Root(k.tx)) {
		k.Report(AreaTotals, nil, fmt.Errorf("%w; no record is affected, and idemctl compact repairs it", v.err))
	}
	root, reported := checked.Root(k.tx), func(pagewalk.Damage) bool { return true }
	root.Walk(nil, func(bucket pagewalk.Item) bool {
		if !bucket.Nested || bytes.HasPrefix(bucket.Key, []byte(format.ReservedPrefix)) {
			return true
		}
		root.Open(bucket).Walk(nil, func(it pagewalk.Item) bool {
			if sealed.IsCorruptJSON(it.Key, it.Value) {
				k.Report(AreaTotals, nil, fmt.Errorf("bucket %q: the checksum of %.80q does not match, so the outbox will not use it and idemctl salvage omits it", bucket.Key, it.Key))
			}
			return k.goOn(len(it.Value)) == nil
		}, reported)
		return true
	}, reported)
}
