package writer

import (
	"errors"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/storage"
)

// FreeAbandoned frees the pages of abandoned buckets, and then removes format.MetaAbandoned. While a reader or a full disk prevents
// that, RepairNoticed tries again. In a file that is still corrupt, the pages wait for the next repair or service.
//
// Once the whole file is sound, it stores a freelist that includes those pages, as a compaction
// does. The same applies to a corrupt table of an unfinished run.
func (w *Writer) FreeAbandoned() error {
	w.repairs.freeDue.Store(false)
	err := w.File.FreeLeaked()
	if err == nil {
		err = w.UpdateOnce(Bulk, func(tx *format.Tx) error {
			if tx.Meta.Get(format.MetaAbandoned) == nil || !w.File.HasNoLeaks(tx.Raw) {
				return boltfile.ErrRollback
			}
			tx.Meta.Set(format.MetaAbandoned, nil)
			return nil
		}, nil)
	}
	if errors.Is(err, storage.ErrBusy) || boltfile.NoSpace(err) {
		w.repairs.freeDue.Store(true)
		return nil
	}
	return err
}
