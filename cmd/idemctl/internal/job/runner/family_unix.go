//go:build unix

package runner

import (
	"slices"
	"syscall"
	"time"
)

// identity distinguishes a process from a later one with the same pid.
type identity struct {
	pid     int
	started string
}

// relative is an entry of the system's process table.
type relative struct {
	identity
	parent, group int
	marked        bool // its environment has the command's mark
	zombie        bool
}

// family is the processes known to belong to a command. They are remembered because the
// death of a parent erases the relation.
type family map[identity]bool

// relatives returns the live processes that the command has started, directly or not,
// including those that left its group.
func (p *process) relatives() []relative {
	if p.family == nil {
		p.family = family{}
	}
	leader := p.cmd.Process.Pid
	var found []relative
	children := map[int][]relative{}
	for _, r := range processTable(p.mark) {
		switch {
		case r.pid == leader:
		case r.marked || r.parent == leader || r.group == leader || p.family[r.identity]:
			found = append(found, r)
		default:
			children[r.parent] = append(children[r.parent], r)
		}
	}
	for i := 0; i < len(found); i++ {
		p.family[found[i].identity] = true
		found = append(found, children[found[i].pid]...)
	}
	return found
}

// sendAll sends each signal once to the command and to everything it has started.
func (p *process) sendAll(signals ...syscall.Signal) {
	relatives := p.relatives()
	for _, sig := range signals {
		p.send(sig)
		for _, r := range relatives {
			if p.shared || r.group != p.cmd.Process.Pid {
				_ = syscall.Kill(r.pid, sig) // it may have ended
			}
		}
	}
}

// sendTerm also sends SIGCONT: a stopped process would not see SIGTERM.
func (p *process) sendTerm() { p.sendAll(syscall.SIGTERM, syscall.SIGCONT) }

// stopOrphans follows a command that was cut short, whose workers would otherwise continue under an interrupted key. They may be
// cleaning up after the same signal, so they get time before SIGTERM, and no SIGKILL.
func (p *process) stopOrphans() {
	if !slices.ContainsFunc(p.relatives(), func(r relative) bool { return !r.zombie }) {
		return
	}
	for _, r := range p.awaitOrphans() {
		_ = syscall.Kill(r.pid, syscall.SIGTERM) // it may have ended
	}
	p.awaitOrphans()
}

// awaitOrphans returns the processes of the command that do not end within a second. It does not rely on the command's pid, which may
// be reused by then.
func (p *process) awaitOrphans() []relative {
	for began := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		left := slices.DeleteFunc(processTable(p.mark), func(r relative) bool { return r.zombie || !r.marked && !p.family[r.identity] })
		if len(left) == 0 || time.Since(began) > time.Second {
			return left
		}
	}
}

// killRounds bounds the pursuit of processes that keep forking and that we may not signal.
const killRounds = 16

// sendKill repeats until no process was born between listing and killing.
func (p *process) sendKill() {
	for round := range killRounds {
		known := len(p.family)
		p.sendAll(syscall.SIGKILL)
		if round > 0 && len(p.family) == known {
			return
		}
	}
}
