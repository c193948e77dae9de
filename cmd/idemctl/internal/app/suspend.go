package app

import (
	"iter"
	"sync"

	"github.com/idembolt/idem"
)

// fileCalls is read-locked by every call that may lock a shared file, and locked while Ctrl-Z suspends the process. A suspended
// process therefore blocks no other. Such calls must not nest.
var fileCalls sync.RWMutex

// unsuspended calls fn, which may lock the file. A call to a service holds no lock, and must not delay Ctrl-Z.
func unsuspended(fn func() error) error {
	fileCalls.RLock()
	defer fileCalls.RUnlock()
	return fn()
}

// unsuspendedScan allows suspension only while the caller works on a record.
func unsuspendedScan(scan iter.Seq2[idem.Record, error]) iter.Seq2[idem.Record, error] {
	return func(yield func(idem.Record, error) bool) {
		fileCalls.RLock()
		defer fileCalls.RUnlock()
		scan(func(rec idem.Record, err error) bool {
			fileCalls.RUnlock()
			defer fileCalls.RLock()
			return yield(rec, err)
		})
	}
}
