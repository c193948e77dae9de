package records

import (
	"context"
	"math"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/inspect/resolve"
	"github.com/idembolt/idem/internal/inspect/summary"
)

// AddOutputSize adds the stored output to the Size of a record that was read by its key.
func AddOutputSize(ctx context.Context, store idem.Store, e *Entry) error {
	if !mayHaveChunks(ctx, store, e.Record) {
		return nil
	}
	outputs := summary.Outputs{Only: e.Key}
	_, err := outputs.Read(ctx, store, math.MaxInt64)
	e.Size += outputs.Of(e.Key)
	return err
}

// mayHaveChunks asks the record's value, because a fruitless search among the chunks reads those of other keys.
func mayHaveChunks(ctx context.Context, store idem.Store, rec idem.Record) bool {
	if len(rec.Value) == 0 { // the scan may have omitted it
		whole, err := store.Get(ctx, rec.Key)
		if err != nil { // it has expired, for example
			return true
		}
		rec = whole
	}
	return resolve.HasChunks(&rec)
}

// AddSizes adds the stored output to records that were read with Unsized.
func (r *Reader) AddSizes(ctx context.Context, entries []*Entry) error {
	for len(entries) > 0 && !r.ShowParts {
		err := r.With(ctx, func(s app.Store) error {
			for began := time.Now(); len(entries) > 0 && time.Since(began) < app.PageTime; entries = entries[1:] {
				sized := *entries[0] // With may repeat a read that has failed
				if err := r.sizer.add(ctx, s, &sized); err != nil {
					return err
				}
				entries[0].Size = sized.Size
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// missesPerStep is after how many fruitless lookups a sizer continues to read all chunks.
const missesPerStep = 128

// sizer is AddOutputSize for many records. Most have no chunks, and on a server each lookup takes round trips. It therefore spends
// as much time on reading all chunks as it has spent on fruitless lookups, and needs no more of those once that is done.
type sizer struct {
	all      summary.Outputs
	complete bool
	misses   int
	credit   time.Duration
}

func (z *sizer) add(ctx context.Context, store idem.Store, e *Entry) (err error) {
	if chunkKind, _ := kind.PartsOf(e.Kind, nil); chunkKind == "" {
		return nil
	}
	if z.complete {
		e.Size += z.all.Of(e.Key)
		return nil
	}
	own, began := e.Size, time.Now()
	if err := AddOutputSize(ctx, store, e); err != nil || e.Size > own {
		return err
	}
	z.misses++
	z.credit += time.Since(began)
	if z.misses%missesPerStep == 0 && z.credit >= 0 {
		began = time.Now()
		z.complete, err = z.all.Read(ctx, store, z.credit)
		z.credit -= time.Since(began)
	}
	return err
}
