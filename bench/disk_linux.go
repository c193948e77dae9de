package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

func syncData(f *os.File) error { return unix.Fdatasync(int(f.Fd())) }

// syncDisks writes out what is still in memory, so that it is not written during
// the turn of the next store.
func syncDisks() { unix.Sync() }

// deviceBytes returns how many bytes the block device under a folder has
// written, for whomever. The kernel's count for each process, write_bytes, will
// not do: it counts pages by the folio, up to 2 MiB for 500 bytes in a file that
// was filled with large writes, as logs are.
func deviceBytes(dir string) (int64, error) {
	var stat unix.Stat_t
	if err := unix.Stat(dir, &stat); err != nil {
		return 0, err
	}
	path := fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(stat.Dev), unix.Minor(stat.Dev))
	line, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return 0, nil // the file system is not on one device
	}
	if err != nil {
		return 0, err
	}
	fields := strings.Fields(string(line))
	if len(fields) < 7 {
		return 0, fmt.Errorf("%s: %q", path, line)
	}
	sectors, err := strconv.ParseInt(fields[6], 10, 64)
	return sectors * 512, err
}

// treeUsage adds up what a process and its descendants use.
func treeUsage(root int) (total usage) {
	parents, err := processParents()
	if err != nil {
		return usage{}
	}
	for pid := range parents {
		if descends(parents, pid, root) {
			total.cpu += cpuTime(pid)
			total.written += sumCounters(pid, "io", "write_bytes:")
			total.memory += sumCounters(pid, "smaps_rollup", "Pss_Anon:", "Pss_Shmem:") << 10
		}
	}
	return total
}

func processParents() (map[int]int, error) {
	stats, err := filepath.Glob("/proc/[0-9]*/stat")
	if err != nil {
		return nil, err
	}
	parents := make(map[int]int, len(stats))
	for _, path := range stats {
		stat, err := os.ReadFile(path)
		if err != nil {
			continue // it has just ended
		}
		pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(path)))
		_, rest, _ := bytes.Cut(stat[bytes.IndexByte(stat, '('):], []byte(") "))
		if fields := bytes.Fields(rest); len(fields) > 1 {
			parents[pid], _ = strconv.Atoi(string(fields[1]))
		}
	}
	return parents, nil
}

func descends(parents map[int]int, pid, root int) bool {
	for ; pid > 1; pid = parents[pid] {
		if pid == root {
			return true
		}
	}
	return false
}

// cpuTime includes the children that have ended. It is 0 if the process itself has.
func cpuTime(pid int) (total time.Duration) {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	if len(fields) < 15 {
		return 0
	}
	for _, field := range fields[11:15] { // These are utime, stime, cutime and cstime.
		ticks, _ := strconv.Atoi(field)
		total += time.Duration(ticks) * cpuTick
	}
	return total
}

// sumCounters adds up the labelled lines of a file in /proc. It is 0 for an unreadable file.
func sumCounters(pid int, file string, labels ...string) (total int64) {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if len(fields) > 1 && slices.Contains(labels, fields[0]) {
			n, _ := strconv.ParseInt(fields[1], 10, 64)
			total += n
		}
	}
	return total
}
