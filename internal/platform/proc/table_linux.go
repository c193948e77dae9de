package proc

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
)

// Process is an entry of the system's process table.
type Process struct {
	PID, Parent, Group int
	Start              uint64 // clock ticks since boot
	Zombie             bool   // its first thread has ended
	Marked             bool   // its environment has the mark
}

// Processes lists the processes that the caller can see, and looks for a Mark in each. The list is
// empty if /proc is missing or shows another pid namespace.
func Processes(mark string) (table []Process) {
	if !procRoot.showsOwnPIDs() {
		return nil
	}
	for _, pid := range procRoot.pids() {
		st, err := procRoot.stat(pid)
		if err != nil { // it has ended
			continue
		}
		table = append(table, Process{
			PID: pid, Parent: st.parent, Group: st.group, Start: st.start,
			Zombie: st.state == 'Z', Marked: procRoot.hasMark(pid, mark),
		})
	}
	return table
}

// Command returns the name that a process has chosen, or "" if the process is not visible.
func Command(pid int) string { return string(bytes.TrimSpace(procRoot.read(pid, "comm"))) }

func marked(mark string) (found Workers) {
	self, _ := os.Readlink(procRoot.path("self"))
	for _, pid := range procRoot.pids() {
		if strconv.Itoa(pid) != self && procRoot.hasMark(pid, mark) {
			found = append(found, fmt.Sprintf("%d (%s)", pid, Command(pid)))
		}
	}
	return found
}

func (p procfs) pids() (pids []int) {
	entries, _ := os.ReadDir(string(p)) // without it, none is found
	for _, entry := range entries {
		if pid, ok := parsePID(entry.Name()); ok {
			pids = append(pids, pid)
		}
	}
	return pids
}

func (p procfs) hasMark(pid int, mark string) bool {
	return bytes.Contains(p.read(pid, "environ"), []byte(mark))
}

// read returns a file of a process, or nothing if the process has ended or is hidden.
func (p procfs) read(pid int, name string) []byte {
	content, _ := os.ReadFile(p.path(strconv.Itoa(pid) + "/" + name))
	return content
}
