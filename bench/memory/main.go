// Command memory measures the peak anonymous memory of a store's operations on Linux, each in a separate process.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"time"
)

var (
	dir     = flag.String("dir", os.TempDir(), "directory for the stores")
	only    = flag.String("only", "", "regular expression for the rows")
	count   = flag.Int("count", 400, "number of large results")
	size    = flag.Int("size", 500_000, "bytes of a large result")
	records = flag.Int("records", 3_500_000, "number of records in the large store")
	ordered = flag.Bool("ordered", false, "use ascending keys instead of random ones")
)

// row measures the last of its commands. The earlier ones prepare the store.
type row struct {
	name     string
	old      string // the key in oldStores of the store that it starts with, or "" for none
	commands [][]string
}

func main() {
	flag.Parse()
	run := report
	if flag.NArg() > 0 {
		run = func() error { return work(flag.Arg(0)) }
	}
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

// step returns the command that calls work.
func step(self, name string) []string {
	return slices.Concat([]string{self}, os.Args[1:], []string{name})
}

func rows(self string) []row {
	steps := func(names ...string) (commands [][]string) {
		for _, name := range names {
			commands = append(commands, step(self, name))
		}
		return commands
	}
	limited := func(limit, name string) [][]string {
		return [][]string{append([]string{"env", "GOMEMLIMIT=" + limit}, step(self, name)...)}
	}
	fill := fmt.Sprintf(`PRAGMA journal_mode=WAL; CREATE TABLE r(key TEXT PRIMARY KEY, expired INT, result BLOB);
		INSERT INTO r SELECT hex(randomblob(8)), value %% 2, randomblob(%d) FROM generate_series(1, %d)`, *size, *count)
	return []row{
		{"poller, defaults", "", steps("poll")},
		{"poller, small settings", "", steps("poll-small")},
		{"hot keys, small settings", "", steps("replay-small")},
		{"storing, 1 caller", "", steps("store")},
		{"storing, 32 callers", "", steps("store-concurrently")},
		{"expiry", "", steps("store-expiring", "expire")},
		{"expiry, sqlite3", "", [][]string{{"sqlite3", path, fill}, {"sqlite3", path, "DELETE FROM r WHERE expired"}}},
		{"recovery", "", steps("store", "crash", "open")},
		{"compaction", "", steps("store-expiring", "compact")},
		{"reopened", "small-store", steps("restart")},
		{"reopened, large", "large-store", steps("restart")},
		{"reopened, large, compacted", "large-store", steps("compact-small")},
		{"reopened, a year's keys", "year-store", steps("restart")},
		{"reopened, a year's keys, limited", "year-store", limited("32MiB", "restart")},
		{"reopened after a year off", "year-store", steps("restart-late")},
		{"reopened after a year off, limited", "year-store", limited("32MiB", "restart-late")},
	}
}

func report() (err error) {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	selected, err := regexp.Compile(*only)
	if err != nil {
		return err
	}
	scratch, err := os.MkdirTemp(*dir, "idem-memory-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()
	for _, r := range rows(self) {
		if !selected.MatchString(r.name) {
			continue
		}
		used, err := r.measure(self, scratch)
		switch {
		case errors.Is(err, exec.ErrNotFound):
			fmt.Printf("%-36s skipped: %v\n", r.name, err)
		case err != nil:
			return fmt.Errorf("%s: %w", r.name, err)
		default:
			fmt.Printf("%-36s %4d MiB, %5.1f s of CPU time, a file of %4d MiB\n", r.name, used.peakKiB>>10, used.cpu.Seconds(), used.fileBytes>>20)
		}
	}
	return nil
}

// usage is the outcome of a row.
type usage struct {
	peakKiB   int
	cpu       time.Duration
	fileBytes int64
}

func (r row) measure(self, scratch string) (used usage, err error) {
	trial := filepath.Join(scratch, "trial")
	if err := os.Mkdir(trial, 0o700); err != nil {
		return used, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(trial)) }()
	if r.old != "" {
		if err := copyOld(self, r.old, scratch, trial); err != nil {
			return used, err
		}
	}
	for _, args := range r.commands {
		cmd := command(trial, args)
		used.peakKiB, err = peakOf(cmd)
		if err != nil {
			return used, err
		}
		used.cpu = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	}
	file, err := os.Stat(filepath.Join(trial, path))
	if err != nil {
		return used, err
	}
	used.fileBytes = file.Size()
	return used, nil
}

// copyOld copies one of oldStores to a directory. The first call writes the original.
func copyOld(self, name, scratch, to string) error {
	original := filepath.Join(scratch, name)
	err := os.Mkdir(original, 0o700)
	if err == nil {
		err = command(original, step(self, name)).Run()
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return os.CopyFS(to, os.DirFS(original))
}

func command(dir string, args []string) *exec.Cmd {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Stderr = dir, os.Stderr
	return cmd
}

var anonymous = regexp.MustCompile(`RssAnon:\s*(\d+)`)

// peakOf runs a command and samples its memory. The kernel's own peak would include the mapped file, which it can reclaim.
func peakOf(cmd *exec.Cmd) (kiB int, err error) {
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	file, ended := fmt.Sprintf("/proc/%d/status", cmd.Process.Pid), make(chan error)
	go func() { ended <- cmd.Wait() }()
	for {
		status, _ := os.ReadFile(file) // the process may have ended
		if found := anonymous.FindSubmatch(status); found != nil {
			now, _ := strconv.Atoi(string(found[1])) // it has only digits
			kiB = max(kiB, now)
		}
		select {
		case err := <-ended:
			return kiB, err
		case <-time.After(2 * time.Millisecond):
		}
	}
}
