package boltfile

import (
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/pagewalk"
)

// CheckPages walks all pages that a read transaction sees, calls report for each that makes
// no sense, and returns how many there are. The caller has called KeepSize. bbolt's own check is not for files in use, and
// ends the process on some damage.
func (f *File) CheckPages(tx *bolt.Tx, report func(problem error)) (pages int, err error) {
	meta := checked.Meta(tx)
	stat, err := f.handle.Stat()
	if err != nil {
		return 0, err
	}
	err = pagewalk.Walk(f.pages(), stat.Size(), meta, func(p pagewalk.Problem) bool {
		if !p.Leaked { // replacing a corrupt bucket leaves its pages behind
			report(p)
		}
		return true
	})
	return int(meta.Pages), err
}
