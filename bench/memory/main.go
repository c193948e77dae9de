// Command memory measures the peak anonymous memory of a store's operations on Linux, each in a separate process.
package main

import (
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"time"
)

var (
	dir     = flag.String("dir", os.TempDir(), "directory for the stores")
	only    = flag.String("only", "", "regular expression for the rows")
	count   = flag.Int("count", 400, "number of large results")
	size    = flag.Int("size", 500_000, "bytes of a large result")
	ordered = flag.Bool("ordered", false, "use ascending keys instead of random ones")
)

// row measures the last of its commands. The earlier ones prepare the store.
type row struct {
	name     string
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

func rows(self string) []row {
	steps := func(names ...string) (commands [][]string) {
		for _, name := range names {
			commands = append(commands, append(append([]string{self}, os.Args[1:]...), name))
		}
		return commands
	}
	fill := fmt.Sprintf(`PRAGMA journal_mode=WAL; CREATE TABLE r(key TEXT PRIMARY KEY, expired INT, result BLOB);
		INSERT INTO r SELECT hex(randomblob(8)), value %% 2, randomblob(%d) FROM generate_series(1, %d)`, *size, *count)
	return []row{
		{"poller, defaults", steps("poll")},
		{"poller, small settings", steps("poll-small")},
		{"hot keys, small settings", steps("replay-small")},
		{"storing, 1 caller", steps("store")},
		{"storing, 32 callers", steps("store-concurrently")},
		{"expiry", steps("store-expiring", "expire")},
		{"expiry, sqlite3", [][]string{{"sqlite3", path, fill}, {"sqlite3", path, "DELETE FROM r WHERE expired"}}},
		{"recovery", steps("store", "crash", "open")},
		{"compaction", steps("store-expiring", "compact")},
	}
}

func report() error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	selected, err := regexp.Compile(*only)
	if err != nil {
		return err
	}
	for _, r := range rows(self) {
		if !selected.MatchString(r.name) {
			continue
		}
		peak, err := r.measure()
		switch {
		case errors.Is(err, exec.ErrNotFound):
			fmt.Printf("%-24s skipped: %v\n", r.name, err)
		case err != nil:
			return fmt.Errorf("%s: %w", r.name, err)
		default:
			fmt.Printf("%-24s %4d MiB\n", r.name, peak>>10)
		}
	}
	return nil
}

func (r row) measure() (kiB int, err error) {
	scratch, err := os.MkdirTemp(*dir, "idem-memory-")
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()
	for _, args := range r.commands {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Dir, cmd.Stderr = scratch, os.Stderr
		kiB, err = peakOf(cmd)
		if err != nil {
			break
		}
	}
	return kiB, err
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
