package app

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/platform/disk"
)

// asServiceUser is the hint for a socket that this user may not open.
const asServiceUser = "run this as the service's user or as root"

// socketIsDenied reports whether the file at path has a socket that this user may not open.
func socketIsDenied(path string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond) // a denial is immediate
	defer cancel()
	service, err := admin.Dial(ctx, path)
	if err == nil {
		_ = service.Close() // it returns nil
	}
	return errors.Is(err, fs.ErrPermission)
}

// networkError is a failure of a lock or a read on a network file system.
type networkError struct{ rewordedError }

// NetworkAdvice returns what to do about a failure of the store at path if that is on a network file system, and otherwise "".
func NetworkAdvice(path string) string { return networkAdvice(disk.NetworkFS(filepath.Dir(path))) }

func networkAdvice(fileSystem string) string {
	if fileSystem == "" {
		return ""
	}
	return fmt.Sprintf("the store is on %s, a network file system, where locks and reads can fail even without corruption: "+
		"stop its programs, and move it to a local disk before any repair", fileSystem)
}

// NameCause makes the commands that an error suggests go to the handle's store, and adds
// NetworkAdvice to the failure of a lock or a read.
func (h *Handle) NameCause(err error) error {
	err = h.app.withStoreError(err)
	if err == nil || h.server != nil || h.app.addr() != "" || !h.isFileFailure(err) {
		return err
	}
	return h.withAdvice(err, NetworkAdvice(h.Path))
}

func (h *Handle) isFileFailure(err error) bool {
	switch {
	case errors.As(err, new(networkError)), errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.EROFS), errors.Is(err, idem.ErrFull):
		return false
	case errors.Is(err, idem.ErrLocked), errors.Is(err, idem.ErrCorrupt), errors.Is(err, idem.ErrPoisoned):
		return true
	}
	return errors.As(err, new(syscall.Errno)) && strings.Contains(err.Error(), filepath.Base(h.Path)) // a command also uses other files
}

// withAdvice replaces the library's advice to salvage a store that may be intact.
func (h *Handle) withAdvice(err error, advice string) error {
	if advice == "" {
		return err
	}
	message := strings.NewReplacer("; see idemctl salvage", "", "; see "+h.app.Hint("salvage"), "").Replace(err.Error())
	return networkError{rewordedError{err, message + "; " + advice}}
}
