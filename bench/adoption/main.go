// Command adoption compares a minimal program that uses idem with one that uses plain bbolt: its
// size, the CPU time of its first build, and that of a process that replays one key. Run it in the
// directory bench.
package main

import (
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"
)

const replays = 500

type program struct {
	name    string
	size    int
	build   time.Duration
	replays []time.Duration
}

func main() {
	if err := compare(); err != nil {
		log.Fatal(err)
	}
}

func compare() error {
	dir, err := os.MkdirTemp("", "adoption")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	programs := []*program{{name: "idem"}, {name: "bbolt"}}
	for _, p := range programs {
		if err := p.install(dir); err != nil {
			return err
		}
	}
	for range 1 + replays { // the programs alternate, so that other load affects both alike
		for _, p := range programs {
			call := exec.Command(filepath.Join(dir, p.name))
			call.Dir = dir
			took, err := cpuTime(call)
			if err != nil {
				return err
			}
			p.replays = append(p.replays, took)
		}
	}
	for _, p := range programs {
		median := slices.Sorted(slices.Values(p.replays[1:]))[replays/2]
		fmt.Printf("%s: %.1f MB, first build %.0f s, replay %.1f ms\n", p.name, float64(p.size)/1e6, p.build.Seconds(), median.Seconds()*1e3)
	}
	return nil
}

// install builds the program with default flags and an empty build cache.
func (p *program) install(dir string) (err error) {
	linked := filepath.Join(dir, "linked")
	build := exec.Command("go", "build", "-o", linked, "./bench/adoption/testdata/"+p.name+"/main.go")
	build.Dir = ".." // the root module, which has idem's own versions of its dependencies
	build.Env = append(os.Environ(), "GOFLAGS=", "CGO_ENABLED=0", "GOCACHE="+filepath.Join(dir, p.name+"-cache"))
	if p.build, err = cpuTime(build); err != nil {
		return err
	}
	binary, err := os.ReadFile(linked) // a file starts more slowly as the linker leaves it
	if err != nil {
		return err
	}
	p.size = len(binary)
	return os.WriteFile(filepath.Join(dir, p.name), binary, 0o700)
}

// cpuTime runs a command, and returns the CPU time that it and its children have used.
func cpuTime(cmd *exec.Cmd) (time.Duration, error) {
	cmd.Stderr = os.Stderr
	if err := cmd.Run(); err != nil {
		return 0, fmt.Errorf("%s: %w", cmd, err)
	}
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), nil
}
