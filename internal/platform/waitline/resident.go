package waitline

import (
	"hash/fnv"
	"os"
	"time"
)

const (
	// resident is the row in which a process that keeps the file announces itself.
	resident row = 1 << 61
	// since is the row in which it announces its start, as epoch plus the microseconds since 1970.
	since row = 0
	epoch     = 1 << 60
)

// Number returns what Resident reports for a name. It is never 0.
func Number(name string) int64 {
	sum := fnv.New64a()
	_, _ = sum.Write([]byte(name)) // a hash does not fail
	return 1 + int64(sum.Sum64()%uint64(rowEnd-1))
}

// Reside announces that the holder of f, which is open for writing, keeps the file. It lasts until Vacate, or until f is closed.
func Reside(f *os.File, name string, started time.Time) {
	_ = take(f, since, epoch+started.UnixMicro(), false) // readers can do without
	_ = take(f, resident, Number(name), false)
}

// Vacate ends the announcement.
func Vacate(f *os.File) {
	release(f, resident)
	release(f, since)
}

// Resident returns the Number of the name that another handle of the file has announced, or 0. It takes no lock.
func Resident(f *os.File) int64 {
	number, _ := find(f, resident, 1, rowEnd)
	return number
}

// ResidentSince returns the start that another handle of the file has announced, or zero. It takes no lock.
func ResidentSince(f *os.File) time.Time {
	number, _ := find(f, since, epoch, rowEnd)
	if number == 0 {
		return time.Time{}
	}
	return time.UnixMicro(number - epoch).UTC()
}
