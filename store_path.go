package idem

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// StorePath returns a path for the store of the named tool that does not depend on the working
// directory, and creates its directory, which only the user can read. The path is
// $XDG_STATE_HOME/NAME/NAME.db, or by default ~/.local/state/NAME/NAME.db, on every system. That of
// "idem" is the default store of idemctl.
//
// A tool that already has a store elsewhere must keep that path. With a new one, it starts with an
// empty store and repeats all its work.
//
// The error matches ErrInvalidInput if name is not the name of a file.
func StorePath(name string) (string, error) {
	if name == "." || !filepath.IsLocal(name) || strings.ContainsAny(name, `/\`) {
		return "", fmt.Errorf("%w: StorePath needs the name of a tool, not %q", ErrInvalidInput, name)
	}
	path, err := Internal.StorePath(name, os.Getenv)
	if err != nil {
		return "", fmt.Errorf("find the store of %s: %w", name, err)
	}
	if !filepath.IsAbs(path) {
		return "", fmt.Errorf("find the store of %s: the home directory is not an absolute path: %s", name, path)
	}
	dir, _ := filepath.Split(path)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", fmt.Errorf("create the directory for the store of %s: %w", name, err)
	}
	return path, nil
}

// StorePath returns the path that the function StorePath has in an environment, and creates
// nothing. It avoids filepath.Join, which removes "..".
func (door) StorePath(name string, getenv func(string) string) (_ string, err error) {
	state := getenv("XDG_STATE_HOME")
	if !filepath.IsAbs(state) { // the XDG rules say to ignore a relative one
		home := getenv("HOME")
		if home == "" {
			if home, err = os.UserHomeDir(); err != nil {
				return "", err
			}
		}
		state = home + "/.local/state"
	}
	return filepath.FromSlash(state + "/" + name + "/" + name + ".db"), nil
}
