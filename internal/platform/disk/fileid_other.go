//go:build !linux

package disk

import "os"

type id struct{}

// IDOf identifies an open file.
func IDOf(f *os.File) (FileID, error) { return of(f.Stat()) }

// IDAt identifies the file at path, a symbolic link as itself.
func IDAt(path string) (FileID, error) { return of(os.Lstat(path)) }
