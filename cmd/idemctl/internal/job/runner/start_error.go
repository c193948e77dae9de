package runner

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"strings"
	"syscall"
)

// StartError says that the command did not start: nothing ran.
type StartError struct {
	Name string // see publicName
	Code int    // ExitNotFound or ExitNotExecutable
	Err  error
	// CommandLine reports that no program has the name, which looks like input for a shell.
	CommandLine bool
}

func (e *StartError) Error() string { return fmt.Sprintf("cannot run %q: %v", e.Name, e.Err) }

// Advice is the hint for an assignment that was given as the name of a program, or "".
func (e *StartError) Advice() string {
	if !strings.HasSuffix(e.Name, "="+omitted) {
		return ""
	}
	return "env " + e.Name + " COMMAND, or set the variable before idemctl, which uses no shell"
}

// Unwrap returns the error of the system.
func (e *StartError) Unwrap() error { return e.Err }

// startError tells, as a shell does, a program that is not there from one that
// cannot be executed.
func startError(name string, err error) error {
	code := ExitNotExecutable
	if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
		code = ExitNotFound
	}
	var inner *exec.Error
	var path *os.PathError
	switch {
	case errors.As(err, &inner):
		err = inner.Err
	case errors.As(err, &path):
		err = path.Err
	}
	if code == ExitNotFound && errors.Is(err, syscall.ENOENT) {
		if _, statErr := os.Stat(name); statErr == nil { // a script whose interpreter is missing
			err = fmt.Errorf("its interpreter is missing: %w", err)
		}
	}
	absent := code == ExitNotFound || errors.Is(err, syscall.ENAMETOOLONG)
	line := absent && strings.ContainsAny(name[existingPart(name):], " \t\n|&;<>")
	return &StartError{Name: publicName(name), Code: code, Err: err, CommandLine: line}
}

const (
	omitted    = "…"
	separators = "/" + string(os.PathSeparator)
)

// existingPart returns the length of the longest path that exists at the start of a name.
func existingPart(name string) int {
	existing := len(name)
	for ; existing > 0; existing = max(0, strings.LastIndexAny(name[:existing], separators)) {
		if _, err := os.Lstat(name[:existing]); err == nil {
			break
		}
	}
	return existing
}

// publicName cuts an assignment or a command line that was given as a program, because the error is stored. A name ends at the first
// white space, or at an equals sign before the first slash, unless that is part of an existing file or directory.
func publicName(name string) string {
	existing := existingPart(name)
	ends := " \t\r\n"
	if variable, _, _ := strings.Cut(name, "="); existing == 0 && !strings.ContainsAny(variable, separators) {
		ends += "="
	}
	if i := strings.IndexAny(name[existing:], ends); i >= 0 && existing+i+1 < len(name) {
		return name[:existing+i+1] + omitted
	}
	return name
}
