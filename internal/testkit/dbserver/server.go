// Package dbserver launches PostgreSQL, Redis and MariaDB for tests, benchmarks and examples/cluster. Each server keeps its data, its log and
// a Unix socket in one directory, and opens no port unless it is configured to.
//
// PostgreSQL and Redis come from the directory in IDEM_SERVERS if that is set, and otherwise from the system.
package dbserver

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"
)

// ErrNotInstalled reports that a server's program is missing.
var ErrNotInstalled = errors.New("not installed")

// patience limits the wait for a server to start or exit.
const patience = time.Minute

// Server is a server in an initialized directory. It can be started again after it has exited. Changes to its fields apply to the
// next start.
type Server struct {
	Dir    string
	Args   []string // appended to the command line
	Env    []string // added to the environment
	Within []string // a wrapper command, which must exec its arguments

	command func() *exec.Cmd
	ready   func() bool
	stop    os.Signal // nil means os.Interrupt
	process *os.Process
	exited  chan struct{}
	exitErr error // valid once exited is closed
}

// Command returns the command that runs the server, for a caller that supervises the process itself.
func (s *Server) Command() *exec.Cmd {
	cmd := s.command()
	cmd.Args = append(cmd.Args, s.Args...)
	if len(s.Within) > 0 && cmd.Err == nil {
		wrapper := exec.Command(s.Within[0], slices.Concat(s.Within[1:], cmd.Args)...)
		wrapper.Dir, wrapper.SysProcAttr = cmd.Dir, cmd.SysProcAttr
		cmd = wrapper
	}
	cmd.Env = append(cmd.Environ(), s.Env...)
	return cmd
}

// Start returns when the server accepts connections. After an error, no process is left running.
func (s *Server) Start() error {
	log, err := os.OpenFile(s.logPath(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }()
	cmd := s.Command()
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		return err
	}
	exited := make(chan struct{})
	s.process, s.exited = cmd.Process, exited
	go func() {
		defer close(exited)
		s.exitErr = cmd.Wait()
	}()
	for timeout := time.After(patience); !s.ready(); {
		select {
		case <-exited:
			return fmt.Errorf("%s exited during startup: %s", cmd.Path, s.logTail())
		case <-timeout:
			s.Kill()
			return fmt.Errorf("%s is not ready after %s: %s", cmd.Path, patience, s.logTail())
		case <-time.After(10 * time.Millisecond):
		}
	}
	return nil
}

// Pid returns the ID of the main process.
func (s *Server) Pid() int { return s.process.Pid }

// Signal sends a signal to the main process only.
func (s *Server) Signal(signal os.Signal) error { return s.process.Signal(signal) }

// End sends a signal that terminates the server, even a paused one, and returns the result of waiting for it. A server that ignores
// the signal is killed. End has no effect on a server that is not running.
func (s *Server) End(signal os.Signal) error {
	if s.process == nil {
		return nil
	}
	_ = s.Signal(signal) // fails if the server has exited
	resume(s.process)
	select {
	case <-s.exited:
	case <-time.After(patience):
		_ = s.process.Kill()
		<-s.exited
	}
	return s.exitErr
}

// Stop shuts the server down cleanly.
func (s *Server) Stop() { _ = s.End(cmp.Or(s.stop, os.Interrupt)) }

// Kill crashes the main process. Its children exit later.
func (s *Server) Kill() { _ = s.End(os.Kill) }

// Log returns the output of all starts.
func (s *Server) Log() string {
	log, _ := os.ReadFile(s.logPath()) // missing before the first start
	return string(log)
}

func (s *Server) logPath() string { return filepath.Join(s.Dir, "log") }

func (s *Server) logTail() string {
	log := s.Log()
	return log[max(0, len(log)-2000):]
}

// command returns a command for the first of the candidates that exists. If none does, running the command reports ErrNotInstalled.
func command(debianPackage string, candidates []string, args ...string) *exec.Cmd {
	for _, candidate := range candidates {
		if path, err := exec.LookPath(candidate); err == nil {
			return exec.Command(path, args...)
		}
	}
	name := candidates[len(candidates)-1]
	cmd := exec.Command(name, args...)
	cmd.Err = fmt.Errorf("%s: %w: run apt-get install %s, or set IDEM_SERVERS to its directory", name, ErrNotInstalled, debianPackage)
	return cmd
}
