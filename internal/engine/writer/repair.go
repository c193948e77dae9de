package writer

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem/internal/engine/boltfile"
)

// repairs serialises repairs, and spaces out those that do not help.
type repairs struct {
	sync.Mutex
	notBefore time.Time
	failure   error // of the last attempt

	examined atomic.Uint64 // the last corrupt page that RepairNoticed has seen
	freeDue  atomic.Bool   // RepairNoticed is to call FreeAbandoned
}

// RepairNoticed repairs the file if a read has met another corrupt page. Otherwise it frees the pages that an earlier repair could not.
func (w *Writer) RepairNoticed(ctx context.Context) error {
	page := w.Health.CorruptPage()
	switch noticed := page != w.repairs.examined.Load(); {
	case w.Config.Repair == nil || !noticed && !w.repairs.freeDue.Load():
		return nil
	case !noticed:
		return w.FreeAbandoned()
	}
	err := w.Repair(ctx)
	if err == nil || boltfile.IsLocal(err) {
		w.repairs.examined.Store(page)
	}
	return boltfile.AsFull(err)
}

// Repairing calls try, and once more after a repair if it meets corruption. try must not repair. doubtful is as in Config.Repair.
func (w *Writer) Repairing(doubtful uint64, try func() error) error {
	err := try()
	if !boltfile.IsLocal(err) || w.Config.Repair == nil || w.Health.Usable() != nil {
		return err
	}
	r := &w.repairs
	r.Lock()
	defer r.Unlock()
	began := time.Now()
	if began.Before(r.notBefore) {
		return errors.Join(err, r.failure)
	}
	r.failure = w.Config.Repair(context.Background(), w, doubtful)
	if err = try(); boltfile.IsLocal(err) {
		r.notBefore = time.Now().Add(10 * time.Since(began))
		return errors.Join(err, r.failure)
	}
	return err
}

// Repair looks for corruption that no write has met yet.
func (w *Writer) Repair(ctx context.Context) error {
	if w.Config.Repair == nil {
		return nil
	}
	w.repairs.Lock()
	defer w.repairs.Unlock()
	return w.Config.Repair(ctx, w, 0)
}
