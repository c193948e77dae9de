package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
)

// operators has people look into a running service, and measures what its callers notice: every command one after the other, with the
// page open in a browser, for s.length.
func (s *scale) operators(ctx context.Context) error {
	path, g, err := s.serve(ctx, s.small)
	if err != nil {
		return err
	}
	defer g.Close()
	tool, err := s.build(ctx)
	if err != nil {
		return err
	}
	alone := steady(ctx, g, s.length/3)
	fmt.Printf("  alone:          %5.0f calls/s, p99 %v\n", alone.rate(), alone.p99())
	defer s.browse(ctx, tool, path)()
	looking, stop := context.WithCancel(ctx)
	var beside worked
	var callers sync.WaitGroup
	callers.Go(func() { defer stop(); beside = steady(ctx, g, s.length) })
	calls, err := s.everyCommand(looking, tool, path)
	callers.Wait()
	if err := errors.Join(alone.err, beside.err, err); err != nil {
		return err
	}
	fmt.Printf("  beside %3d commands and a browser: %5.0f calls/s, p99 %v, %.1f of that alone\n",
		calls, beside.rate(), beside.p99(), float64(beside.p99())/float64(alone.p99()))
	return nil
}

// compacting compacts a store of which nine tenths were removed, while it is in use.
func (s *scale) compacting(ctx context.Context) error {
	_, g, err := s.serve(ctx, s.expiring)
	if err != nil {
		return err
	}
	defer g.Close()
	store, err := g.BoltStore()
	if err != nil {
		return err
	}
	if err := thinOut(ctx, store); err != nil {
		return err
	}
	alone := steady(ctx, g, s.length/3)
	var sizes idem.Compacted
	done, stop := context.WithCancel(ctx)
	began := time.Now()
	go func() { defer stop(); sizes, err = store.Compact(ctx, nil) }()
	beside := steady(done, g, time.Hour)
	if err := errors.Join(err, alone.err, beside.err); err != nil {
		return err
	}
	fmt.Printf("  %d to %d MB in %v; p99 %v beside it, %.1f of that alone\n", sizes.Before>>20, sizes.After>>20,
		time.Since(began).Round(time.Second/10), beside.p99(), float64(beside.p99())/float64(alone.p99()))
	return nil
}

// thinOut removes nine records of ten.
func thinOut(ctx context.Context, store *idem.BoltStore) error {
	slots, n := make(chan struct{}, 512), 0
	var removals sync.WaitGroup
	var failed sync.Map
	for rec, err := range store.Scan(ctx, idem.Query{OmitValues: true}) {
		if err != nil {
			return err
		}
		if n++; n%10 == 0 {
			continue
		}
		slots <- struct{}{}
		removals.Go(func() {
			if err := store.Delete(ctx, rec.Key, rec.Version); err != nil {
				failed.Store("error", err)
			}
			<-slots
		})
	}
	removals.Wait()
	if err, ok := failed.Load("error"); ok {
		return err.(error)
	}
	return nil
}

// steady has 50 callers come as those of a service do that is not at its limit.
func steady(ctx context.Context, g *idem.Guard, length time.Duration) worked {
	const callers, thinking = 50, 20 * time.Millisecond
	took, errs := make([][]time.Duration, callers), make([]error, callers)
	began := time.Now()
	var wg sync.WaitGroup
	for c := range callers {
		wg.Go(func() {
			for ctx.Err() == nil && time.Since(began) < length && errs[c] == nil {
				now := time.Now()
				_, errs[c] = idem.Do(context.WithoutCancel(ctx), g, newKey(), nil, func(context.Context, *idem.Attempt) ([]byte, error) { return make([]byte, 400), nil })
				took[c] = append(took[c], time.Since(now))
				time.Sleep(thinking)
			}
		})
	}
	wg.Wait()
	return worked{slices.Concat(took...), time.Since(began), cmp.Or(errs...)}
}

// serve opens a store with that many records as a service does.
func (s *scale) serve(ctx context.Context, records int) (path string, g *idem.Guard, err error) {
	if path, err = s.fill(ctx, yearOf(records)); err == nil {
		g, err = idem.Open(path, admin.Socket(admin.Config{}))
	}
	return path, g, err
}

func (s *scale) build(ctx context.Context) (tool string, err error) {
	tool = filepath.Join(s.dir, "idemctl")
	build := exec.CommandContext(ctx, "go", "build", "-o", tool, "github.com/idembolt/idem/cmd/idemctl")
	build.Stderr = os.Stderr
	return tool, build.Run()
}

// commands are those that an operator may run beside a service, with what they do to it.
func (s *scale) commands() [][]string {
	copied, lines := filepath.Join(s.dir, "copy.db"), filepath.Join(s.dir, "lines.jsonl")
	return [][]string{
		{"ls", "--limit", "20"}, {"ls", "--state", "interrupted"}, {"ls", "--limit", "0", "-o", "name"}, {"info"}, {"stats"}, {"report"}, {"doctor"},
		{"ls", "--contains", "pi_777"}, {"ls", "--scope", "run"}, {"report", "--html", filepath.Join(s.dir, "report.html")},
		{"metrics"}, {"top", "--once"}, {"check"}, {"snapshot", copied}, {"verify", copied}, {"export", lines}, {"verify", lines}, {"compact"},
		{"purge", "--expired", "--yes"}, {"run", "--key", "nightly", "--", "true"}, {"get", "run/nightly"}, {"outbox", "stats"},
	}
}

// everyCommand runs the commands until ctx ends. One that fails ends it.
func (s *scale) everyCommand(ctx context.Context, tool, path string) (calls int, err error) {
	for {
		for _, args := range s.commands() {
			c := exec.CommandContext(ctx, tool, args...)
			c.Env = append(os.Environ(), "IDEM_DB="+path)
			var says bytes.Buffer
			c.Stderr = &says
			err := c.Run()
			if ctx.Err() != nil {
				return calls, nil
			}
			if code := c.ProcessState.ExitCode(); err != nil && (code != 4 || args[0] != "doctor") { // it may have found something
				return calls, fmt.Errorf("idemctl %s: %w: %s", strings.Join(args, " "), err, says.Bytes())
			}
			calls++
		}
	}
}

// browse opens the page of idemctl ui in a browser, if there is one, until close is called.
func (s *scale) browse(ctx context.Context, tool, path string) (close func()) {
	ctx, stop := context.WithCancel(ctx)
	browser, err := exec.LookPath("chromium")
	if err != nil {
		fmt.Println("  there is no chromium here: the page is not open")
		return stop
	}
	page := exec.CommandContext(ctx, tool, "ui", "--db", path)
	out, err := page.StdoutPipe()
	if err = errors.Join(err, page.Start()); err != nil {
		fmt.Println("  the page cannot be served:", err)
		return stop
	}
	url, _ := bufio.NewReader(out).ReadString('\n')
	args := []string{"--headless", "--disable-gpu", "--no-first-run", "--disable-background-networking", "--remote-debugging-port=0", "--user-data-dir=" + filepath.Join(s.dir, "browser")}
	if os.Geteuid() == 0 {
		args = append(args, "--no-sandbox")
	}
	look := exec.CommandContext(ctx, browser, append(args, strings.TrimSpace(url))...)
	if err := look.Start(); err != nil {
		fmt.Println("  the browser does not start:", err)
	}
	return func() {
		stop()
		_ = errors.Join(look.Wait(), page.Wait()) // they were killed
	}
}
