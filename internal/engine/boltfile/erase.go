package boltfile

import (
	"context"
	"math"
	"time"

	"github.com/idembolt/idem/internal/engine/pagewalk"
)

// erasedAtOnce is how many pages are zeroed while writers wait.
const erasedAtOnce = 512

// Erase zeroes the free pages, which still contain what was deleted. It shares the disk and waits for readers like Compact.
func (f *File) Erase(ctx context.Context) error {
	release := f.KeepSize()
	err := f.View(f.requireSoundPages) // a corrupt freelist may name pages that are in use
	release()
	c := &compaction{file: f, ctx: ctx, patience: readerTime}
	for next := uint64(1); next != 0 && err == nil; {
		began := time.Now()
		err = c.patiently(func() error {
			f.writing.Lock()
			defer f.writing.Unlock()
			if err := f.releaseFreePages(false); err != nil {
				return err
			}
			meta, err := pagewalk.ReadMeta(f.handle, math.MaxUint64)
			if err == nil {
				next, err = pagewalk.Erase(f.handle, meta, next, erasedAtOnce)
			}
			return err
		})
		if err == nil && next != 0 {
			err = c.rest(began)
		}
	}
	return err
}
