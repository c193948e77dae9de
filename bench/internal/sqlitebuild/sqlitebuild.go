// Package sqlitebuild keeps the benchmarks from measuring a handicapped SQLite. By default,
// mattn/go-sqlite3 calls fsync, whereas idem and Debian's SQLite call the cheaper fdatasync.
package sqlitebuild

import (
	"errors"
	"runtime"
)

// Check fails on Linux unless SQLite was compiled to call fdatasync.
func Check() error {
	if hasFdatasync || runtime.GOOS != "linux" {
		return nil
	}
	return errors.New("SQLite was built without fdatasync, so the comparison would be unfair: " +
		"enable cgo and export CGO_CFLAGS='-O2 -g -DHAVE_FDATASYNC'")
}
