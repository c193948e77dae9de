//go:build linux

package manual_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
)

const resultBytes = 8000

// shellJob calls idemctl run for each key.
type shellJob struct{ *fullVolume }

func (shellJob) start()     {}
func (shellJob) recovered() {}
func (shellJob) stop()      {}

func (j shellJob) do(id string, work func()) error {
	script := fmt.Sprintf("echo >&3; cat <&4; head -c %d /dev/urandom", resultBytes)
	cmd := j.idemctl("run", "--key", id, "--", "sh", "-c", script)
	running, announce, err := os.Pipe()
	require.NoError(j.t, err)
	awaited, release, err := os.Pipe()
	require.NoError(j.t, err)
	var messages strings.Builder
	cmd.ExtraFiles, cmd.Stdout, cmd.Stderr = []*os.File{announce, awaited}, io.Discard, &messages
	require.NoError(j.t, errors.Join(cmd.Start(), announce.Close(), awaited.Close()))
	if n, _ := running.Read(make([]byte, 1)); n > 0 {
		work()
	}
	require.NoError(j.t, errors.Join(release.Close(), running.Close()))
	err = cmd.Wait()
	if err == nil {
		return nil
	}
	if strings.Contains(messages.String(), idem.ErrFull.Error()) {
		err = idem.ErrFull
	}
	return fmt.Errorf("%w: %s", err, &messages)
}

// goProgram is a service with a socket, or two openings of a shared file that take turns.
type goProgram struct {
	*fullVolume
	shared bool

	guards  []*idem.Guard
	calls   int
	delayed bool         // the service has started without its socket
	reports atomic.Int32 // of that
}

func (p *goProgram) start() {
	open, openings := idem.Open, 1
	if p.shared {
		open, openings = idem.OpenShared, 2
	}
	observe := idem.WithObserver(func(e idem.Event) {
		if e.Err != nil && strings.Contains(e.Err.Error(), "admin socket") {
			p.reports.Add(1)
		}
	})
	for range openings {
		g, err := open(p.path(), idem.WithBolt(idem.BoltConfig{SegmentBytes: 256 << 10}), admin.Socket(admin.Config{}), observe)
		require.NoError(p.t, err)
		p.guards = append(p.guards, g)
	}
	p.delayed = !p.shared && !p.hasSocket()
	if !p.delayed {
		return
	}
	for _, args := range [][]string{{"purge", "--expired", "--yes"}, {"tail"}} {
		advice, err := p.idemctl(append(args, "--lock-timeout", "0")...).CombinedOutput()
		require.Error(p.t, err)
		require.Contains(p.t, string(advice), "free some disk space")
		require.NotContains(p.t, string(advice), "admin.Socket")
	}
}

func (p *goProgram) do(id string, work func()) error {
	p.calls++
	g, key := p.guards[p.calls%len(p.guards)], idem.Key{Scope: "work", ID: id}
	_, err := idem.Do(p.t.Context(), g, key, nil, func(context.Context, *idem.Attempt) (string, error) {
		work()
		return strings.Repeat("x", resultBytes), nil
	})
	return err
}

func (p *goProgram) recovered() {
	if !p.shared {
		p.requireReachable()
		require.Equal(p.t, p.delayed, p.reports.Load() == 1)
	}
}

func (p *goProgram) stop() {
	for _, g := range p.guards {
		require.NoError(p.t, g.Close())
	}
	p.guards = nil
}

// hasSocket reports whether the store has a private socket.
func (v *fullVolume) hasSocket() bool {
	info, err := os.Stat(v.path() + admin.SocketSuffix)
	return err == nil && info.Mode() == os.ModeSocket|0o600
}

func (v *fullVolume) requireReachable() {
	v.await("the socket appears", v.hasSocket)
	out, err := v.idemctl("purge", "--expired", "--yes").CombinedOutput()
	require.NoError(v.t, err, "%s", out)
}

// printed is a running program of "Forwarding events".
type printed struct {
	*exec.Cmd
	input io.WriteCloser
	log   string // the file of its standard error
}

func (v *fullVolume) startPrinted(program, dir string, env []string) printed {
	log, err := os.Create(filepath.Join(v.t.TempDir(), "log"))
	require.NoError(v.t, err)
	cmd := exec.CommandContext(v.t.Context(), program)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, env, log
	input, err := cmd.StdinPipe()
	require.NoError(v.t, errors.Join(err, cmd.Start(), log.Close()))
	v.t.Cleanup(func() { _ = cmd.Wait() })
	return printed{cmd, input, log.Name()}
}

func (p printed) hasLogged(text string) bool {
	log, _ := os.ReadFile(p.log) // a caller that misses the text fails
	return strings.Contains(string(log), text)
}

// runTill sells while the office is down, until the volume is full. The office must book each sale
// once, although all of them are entered again when there is space.
func (v *fullVolume) runTill(module string, env []string) {
	const earlier, all = 5, 60
	t, officeDir := v.t, v.t.TempDir()
	var items []string
	for n := range all {
		items = append(items, fmt.Sprint(n, strings.Repeat("x", resultBytes)))
	}
	till := v.startPrinted(filepath.Join(module, "bin/till"), v.Dir, env)
	sell := func(count int) {
		for n, item := range items[:count] {
			_, err := fmt.Fprintln(till.input, n, item)
			require.NoError(t, err, "the till has stopped")
		}
	}
	prints := func(lines int, args ...string) func() bool {
		return func() bool {
			out, err := v.idemctl(args...).Output()
			return err == nil && strings.Count(string(out), "\n") == lines
		}
	}

	sell(earlier)
	v.await("the first sales are stored", prints(earlier, "outbox", "ls"))
	if v.atStart {
		require.NoError(t, errors.Join(till.input.Close(), till.Wait()))
		v.Fill(t)
		till = v.startPrinted(till.Path, v.Dir, env)
	} else {
		v.Fill(t)
	}
	sell(all)
	v.await("the last sale is rejected", func() bool { return till.hasLogged(fmt.Sprintf("sale %d failed", all-1)) })
	require.True(t, till.hasLogged(idem.ErrFull.Error()))
	require.False(t, till.hasLogged("sale 0 failed"), "a replay needs no space")

	// A new process spares the test the publisher's pause after the outage.
	require.NoError(t, till.Process.Kill())
	require.Error(t, till.Wait())
	office := v.startPrinted(filepath.Join(module, "bin/office"), officeDir, env)
	v.await("the office listens", func() bool { return officeListens(env) })
	till = v.startPrinted(till.Path, v.Dir, env)
	if v.hasReserve {
		v.await("the outbox drains on the full volume", prints(0, "outbox", "ls"))
	}

	v.Free(t)
	sell(all)
	v.await("every sale is recorded", prints(all, "ls", "--limit", "0", "--state", "completed"))
	v.await("the outbox drains", prints(0, "outbox", "ls"))
	v.requireReachable()
	require.NoError(t, errors.Join(till.input.Close(), till.Wait(), office.Process.Kill()))
	require.Error(t, office.Wait())
	require.ElementsMatch(t, items, bookedItems(t, officeDir))
}

func officeListens(env []string) bool {
	for _, variable := range env {
		if url, found := strings.CutPrefix(variable, "OFFICE_URL="); found {
			resp, err := http.Get(url)
			return err == nil && resp.Body.Close() == nil
		}
	}
	return false
}
