package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/bench/internal/aged"
)

// worked is what some time of work came to.
type worked struct {
	took   []time.Duration
	length time.Duration
	err    error
}

func (w worked) rate() float64 { return float64(len(w.took)) / w.length.Seconds() }

func (w worked) p99() time.Duration {
	slices.Sort(w.took)
	return w.took[len(w.took)*99/100].Round(10 * time.Microsecond)
}

var serial atomic.Uint64

// newKey returns a key that sorts at random.
func newKey() idem.Key {
	return idem.Key{Scope: "scale", ID: fmt.Sprintf("%016x-%d", (serial.Add(1)+uint64(os.Getpid())<<40)*0x9E3779B97F4A7C15, os.Getpid())}
}

// work has callers run guarded functions under new keys.
func work(ctx context.Context, g *idem.Guard, callers int, length, retention time.Duration) worked {
	took, errs := make([][]time.Duration, callers), make([]error, callers)
	result, policy := make([]byte, 400), idem.API
	policy.Retention, policy.RetryWindow = retention, 0
	began := time.Now()
	var wg sync.WaitGroup
	for c := range callers {
		wg.Go(func() {
			for now := began; now.Sub(began) < length && errs[c] == nil; {
				_, errs[c] = idem.Do(ctx, g, newKey(), nil, func(context.Context, *idem.Attempt) ([]byte, error) { return result, nil },
					idem.WithPolicy(policy))
				done := time.Now()
				took[c] = append(took[c], done.Sub(now))
				now = done
			}
		})
	}
	wg.Wait()
	return worked{slices.Concat(took...), time.Since(began), cmp.Or(errs...)}
}

// yearOf describes a store that is a year old and has a few large outputs.
func yearOf(records int) aged.Store {
	contents := aged.New("scale", records)
	contents.OutputEvery = 10_000
	return contents
}

// fill makes a store in which merging has finished.
func (s *scale) fill(ctx context.Context, contents aged.Store) (path string, err error) {
	path = filepath.Join(s.dir, fmt.Sprintf("%d-%d.db", contents.Records, serial.Add(1)))
	if err := contents.Write(ctx, path); err != nil {
		return "", err
	}
	began := time.Now()
	if err := aged.Merge(ctx, path); err != nil {
		return "", err
	}
	fmt.Printf("  %9d records: merging finished %v after loading\n", contents.Records, time.Since(began).Round(time.Second/10))
	return path, nil
}

// openStore returns a guard and its store, which Close of the guard closes.
func openStore(path string) (*idem.BoltStore, *idem.Guard, error) {
	g, err := idem.Open(path)
	if err != nil {
		return nil, nil, err
	}
	return g.Store().(*idem.BoltStore), g, nil
}

// kill has another process write to the store for two seconds, and kills it.
func kill(ctx context.Context, path string) error {
	c := exec.CommandContext(ctx, os.Args[0], "-victim", path)
	c.Stderr = os.Stderr
	out, err := c.StdoutPipe()
	if err != nil {
		return err
	}
	if err := c.Start(); err != nil {
		return err
	}
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		return errors.Join(err, c.Wait())
	}
	time.Sleep(2 * time.Second)
	err = c.Process.Kill()
	_ = c.Wait() // it was killed
	return err
}

// beKilled is the process that kill starts.
func beKilled(ctx context.Context, path string) error {
	g, err := idem.Open(path)
	if err != nil {
		return err
	}
	fmt.Println("ready")
	return work(ctx, g, 32, time.Hour, time.Hour).err
}
