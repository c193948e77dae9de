package flush

import (
	"os"

	"github.com/idembolt/idem/internal/platform/proc"
)

// Mount is a file system for as long as it stays mounted.
type Mount struct {
	Boot string
	ID   string // unique within the boot
	Dir  string // a directory on it
}

// Mount identifies the file system of a default Group, so that another process can make up for a
// flush with Later. It reports false for any other Group, and where the system cannot tell.
func (g *Group) Mount() (m Mount, ok bool) {
	if !g.byDefault {
		return m, false
	}
	m.Dir, _ = os.Getwd() // without it, Later still tries its own working directory
	m.ID = mountID(".")
	boot, err := proc.BootID()
	m.Boot = boot
	return m, err == nil && m.ID != ""
}

// Later makes the flush that another process owed. It reports false if the unflushed writes may be
// gone, because the file system has not stayed mounted since, or if this process cannot reach it.
// The error is an *Error.
func Later(m Mount) (found bool, _ error) {
	if boot, err := proc.BootID(); err != nil || boot != m.Boot || m.ID == "" {
		return false, nil //nolint:nilerr // an unknown boot may be another one
	}
	for _, dir := range []string{".", m.Dir} {
		if found, err := flushIfOn(dir, m.ID); found {
			return true, err
		}
	}
	return false, nil
}

func flushIfOn(dir, mount string) (found bool, _ error) {
	v, err := openVolume(dir) // first, because an open directory keeps its file system mounted
	if err != nil {
		return false, nil //nolint:nilerr // the caller tries another directory
	}
	defer func() { _ = v.Close() }() // nothing was written through it
	if mountID(dir) != mount {
		return false, nil
	}
	if err := (optional{v}).Flush(); err != nil {
		return true, &Error{Err: err}
	}
	return true, nil
}
