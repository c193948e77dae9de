// Package outfile writes the files that a command is told to write, without harm to what is there: a file is replaced as a
// whole, when the new one is complete and on the disk, under its real name, and keeps its mode and its owner.
package outfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/idembolt/idem/internal/platform/disk"
)

// Target is where a path leads to when links are followed.
type Target struct {
	Path string
	Info fs.FileInfo // nil if there is nothing
}

// maxLinks bounds a chain of links, as the system does.
const maxLinks = 40

// Follow finds the file that writing to path would write to, which need not
// exist. Only of a file that can be replaced the name is followed: that of a pipe
// behind /dev/fd is none that could be opened.
func Follow(path string) (Target, error) {
	info, err := os.Stat(path)
	if err == nil && !info.Mode().IsRegular() {
		return Target{path, info}, nil
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Target{}, err
	}
	path, absErr := disk.AbsPath(path)
	if absErr != nil {
		return Target{}, absErr
	}
	if err == nil {
		path, err = filepath.EvalSymlinks(path)
		return Target{path, info}, err
	}
	for range maxLinks {
		dir, err := filepath.EvalSymlinks(filepath.Dir(path))
		if errors.Is(err, fs.ErrNotExist) {
			return Target{}, fmt.Errorf("there is no directory %s", filepath.Dir(path))
		}
		if err != nil {
			return Target{}, err
		}
		path = filepath.Join(dir, filepath.Base(path))
		to, err := os.Readlink(path)
		if err != nil { // nothing, so no link either
			return Target{Path: path}, nil
		}
		if path = to; !filepath.IsAbs(to) {
			path = dir + string(filepath.Separator) + to
		}
		if path, err = disk.AbsPath(path); err != nil {
			return Target{}, err
		}
	}
	return Target{}, fmt.Errorf("too many links: %s", path)
}

// Streams reports whether it is a pipe or a device that takes characters, which
// is written to and not replaced.
func (t Target) Streams() bool {
	return t.Info != nil && t.Info.Mode()&(fs.ModeNamedPipe|fs.ModeCharDevice) != 0
}

// Is reports whether path leads to the same file, which may be one that is still
// to be made.
func (t Target) Is(path string) bool {
	other, err := Follow(path)
	if err != nil {
		return false
	}
	return t.Path == other.Path || t.Info != nil && other.Info != nil && os.SameFile(t.Info, other.Info)
}
