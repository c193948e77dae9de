package records

import (
	"context"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/inspect/selector"
)

// A file up to this size is counted for a preview, whose total shows whether a change affects nearly everything.
const (
	countedEntries = 100_000
	countedBytes   = 64 << 20
)

// IsSmall reports whether the store can be counted even for the footer of one page.
func (r *Reader) IsSmall() bool {
	const smallFile, fewRecords = 8 << 20, 10_000
	if HasFile(&r.Info) {
		return r.Info.FileBytes <= smallFile
	}
	return r.Info.Records <= fewRecords
}

// Total returns how many records ls lists without a filter. It is 0 if counting them would take long or fails: a file knows only the
// number of its entries, which include expired and hidden ones.
func (r *Reader) Total(ctx context.Context) (n int64) {
	if !HasFile(&r.Info) || !r.IsSmall() && (r.Info.Records > countedEntries || r.Info.RecordBytes > countedBytes) {
		return 0
	}
	nothing := selector.OfKind("idem.none") // a service would reject an unknown state
	for q := (idem.Query{OmitValues: true}); ; {
		var part selector.Part
		err := r.With(ctx, func(s app.Store) (err error) {
			part, err = admin.Internal.Searcher(s).Search(ctx, q, nothing, 1)
			return err
		})
		if err != nil {
			return 0
		}
		for _, seen := range part.Seen {
			n += int64(seen)
		}
		if q.After = part.Next; q.After == "" {
			return n
		}
	}
}
