package main

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/batch"
	"github.com/idembolt/idem/internal/testkit/needs"
)

var (
	backfillRows = flag.Int("backfill.rows", 0, "rows of TestBackfillUnderFaults, if more than its default")
	backfillSeed = flag.Uint64("backfill.seed", 1, "seed of TestBackfillUnderFaults")
)

// TestBackfillUnderFaults disturbs a backfill's processes, runs it to its end, and compares its
// export with the effects that the API has counted. The API's calls trigger the faults.
func TestBackfillUnderFaults(t *testing.T) {
	needs.Time(t)
	type faults = []func(*backfill)
	cases := []struct {
		name   string
		faults faults
	}{
		{"kills", faults{(*backfill).killDuringCalls, (*backfill).killAtOneCall}},
		{"Ctrl-C", faults{(*backfill).stopDuringCalls, (*backfill).stopDuringPause}},
		{"two copies", faults{(*backfill).runTwoCopies}},
		{"failing source", faults{(*backfill).failSource}},
		{"edits", faults{(*backfill).failSource, (*backfill).editList}},
		{"all", faults{
			(*backfill).failSource, (*backfill).killAtOneCall, (*backfill).editList,
			(*backfill).stopDuringCalls, (*backfill).killOneOfTwoCopies,
		}},
	}
	for _, engine := range slices.Sorted(maps.Keys(engines)) {
		t.Run(engine, func(t *testing.T) {
			t.Parallel() // most of the time passes until a killed process's session expires
			dir := t.TempDir()
			if engine != "file" {
				dir = startPair(t, engine).leader().dir
			}
			for i, c := range cases {
				t.Run(c.name, func(t *testing.T) {
					b := &backfill{
						t: t, engine: engine, dir: dir, scope: fmt.Sprint("backfill-", i),
						random: rand.New(rand.NewPCG(*backfillSeed, uint64(i))),
						killed: map[string]bool{}, effects: map[string][]int{},
					}
					b.addRows(max(*backfillRows, 400, 200*len(c.faults)))
					b.group = min(100, len(b.list)/40)
					b.page = b.group * 5 / 2
					for _, fault := range c.faults {
						fault(b)
					}
					b.finish()
				})
			}
		})
	}
}

// backfill is a list, and what the API has done for it in all processes.
type backfill struct {
	t                  *testing.T
	engine, dir, scope string
	random             *rand.Rand // not for handlers, whose order varies
	list               []string
	added, group, page int
	killed             map[string]bool // by the address of the process's server

	mu             sync.Mutex
	calls, limited int
	effects        map[string][]int // the calls that have created each row's account
}

// backfillProcess is one run of the program. The hooks get the number of the call in this process,
// and a context that ends with the call's connection.
type backfillProcess struct {
	failedPage int // counted from 1
	export     bool
	before     func(ctx context.Context, call int) (retryAfter string)
	after      func(ctx context.Context, call int) // between the effects and the answer
	answered   func(call int)                      // after an answer of 429

	list           []string
	cmd            *exec.Cmd
	server         *httptest.Server
	stdout, stderr bytes.Buffer
	calls          atomic.Int64
	stopping       chan struct{} // closed when the process has received Ctrl-C
}

func (b *backfill) start(p *backfillProcess) *backfillProcess {
	p.list = slices.Clone(b.list)
	p.stopping = make(chan struct{})
	phase := b.random.IntN(9)
	mux := http.NewServeMux()
	mux.HandleFunc("/stopping", func(http.ResponseWriter, *http.Request) { close(p.stopping) })
	mux.HandleFunc("/rows", func(w http.ResponseWriter, r *http.Request) { b.servePage(w, r, p) })
	mux.HandleFunc("/accounts", func(w http.ResponseWriter, r *http.Request) {
		b.serveAccounts(w, r, p, phase)
	})
	p.server = httptest.NewUnstartedServer(mux)
	b.t.Cleanup(p.server.Close)

	// The deadline turns a hang into a failure.
	limit := time.Minute + time.Duration(len(p.list))*2*time.Millisecond
	ctx, cancel := context.WithTimeout(b.t.Context(), limit)
	b.t.Cleanup(cancel)
	p.cmd = exec.CommandContext(ctx, os.Args[0], "backfill", b.engine, b.dir, b.scope,
		"http://"+p.server.Listener.Addr().String(), strconv.Itoa(b.group), strconv.FormatBool(p.export))
	p.cmd.Stdout, p.cmd.Stderr = &p.stdout, &p.stderr
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	require.NoError(b.t, p.cmd.Start())
	p.server.Start() // only now, because the hooks use cmd.Process
	return p
}

func (b *backfill) servePage(w http.ResponseWriter, r *http.Request, p *backfillProcess) {
	var offset int
	if json.NewDecoder(r.Body).Decode(&offset) != nil || offset/b.page+1 == p.failedPage {
		w.WriteHeader(http.StatusInternalServerError)
		return
	}
	_ = json.NewEncoder(w).Encode(p.list[offset:min(offset+b.page, len(p.list))])
}

// serveAccounts rejects every ninth call, with a fraction of a second that keeps the test short.
func (b *backfill) serveAccounts(w http.ResponseWriter, r *http.Request, p *backfillProcess, phase int) {
	var group []string
	// Only after the body's end does the server notice a closed connection.
	if body, err := io.ReadAll(r.Body); err != nil || json.Unmarshal(body, &group) != nil {
		return // a kill has cut the request
	}
	assert.LessOrEqual(b.t, len(group), b.group)
	call, retryAfter := int(p.calls.Add(1)), ""
	if p.before != nil {
		retryAfter = p.before(r.Context(), call)
	}
	if retryAfter == "" && call%9 == phase {
		retryAfter = "0.01"
	}
	var accounts []string
	b.mu.Lock()
	if b.calls++; retryAfter != "" {
		b.limited++
	} else {
		for _, row := range group {
			b.effects[row] = append(b.effects[row], b.calls)
			accounts = append(accounts, "account of "+row)
		}
	}
	b.mu.Unlock()
	if p.after != nil {
		p.after(r.Context(), call)
	}
	if retryAfter != "" {
		w.Header().Set("Retry-After", retryAfter)
		w.Header().Set("Content-Length", "0")
		w.WriteHeader(http.StatusTooManyRequests)
		if p.answered != nil {
			_ = http.NewResponseController(w).Flush()
			p.answered(call)
		}
		return
	}
	_ = json.NewEncoder(w).Encode(accounts)
}

func (p *backfillProcess) signal(s os.Signal) { _ = p.cmd.Process.Signal(s) } // it may have ended

// wait returns the summary of a process that ends by itself. Its exit code must be 0 exactly if it
// reports the whole list as done, and then every row must have been sent.
func (b *backfill) wait(p *backfillProcess) (summary batch.Summary, export *json.Decoder) {
	err := p.cmd.Wait()
	require.True(b.t, p.cmd.ProcessState.Exited(), "%v: %s", err, &p.stderr)
	export = json.NewDecoder(&p.stdout)
	require.NoError(b.t, export.Decode(&summary), "%v: %s", err, &p.stderr)
	require.Zero(b.t, summary.Failed, "%s", &p.stderr)
	require.Equal(b.t, summary.Completed+summary.Skipped == len(p.list), err == nil, "%v: %s", err, &p.stderr)
	if err == nil {
		require.Zero(b.t, b.unsent(p.list))
	}
	return summary, export
}

// waitForKill waits for a process that a hook kills at the given call.
func (b *backfill) waitForKill(p *backfillProcess, call int) {
	err := p.cmd.Wait()
	require.EqualError(b.t, err, "signal: killed", "%s", &p.stderr)
	require.GreaterOrEqual(b.t, int(p.calls.Load()), call, "the process hung")
	b.killed[p.server.URL] = true
}

func (b *backfill) unsent(rows []string) (n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, row := range rows {
		if len(b.effects[row]) == 0 {
			n++
		}
	}
	return n
}

func (b *backfill) addRows(n int) {
	for range n {
		b.added++
		b.list = append(b.list, fmt.Sprint("row-", b.added))
	}
}

// someCall chooses a call that a process reaches with most of the list still ahead.
func (b *backfill) someCall() int { return 1 + b.random.IntN(len(b.list)/b.group/8) }

// killDuringCalls is the worst kill: every worker has had its effects, and none has its answer.
func (b *backfill) killDuringCalls() {
	first, p := b.someCall(), new(backfillProcess)
	last := first + backfillWorkers - 1
	p.after = func(ctx context.Context, call int) {
		if call == last {
			p.signal(os.Kill)
		}
		if call >= first {
			<-ctx.Done()
		}
	}
	b.waitForKill(b.start(p), last)
}

// killAtOneCall kills the process at one worker's call, while the others claim or record.
func (b *backfill) killAtOneCall() {
	last, p := b.someCall()+backfillWorkers, new(backfillProcess)
	p.after = func(ctx context.Context, call int) {
		if call == last {
			p.signal(os.Kill)
			<-ctx.Done()
		}
	}
	b.waitForKill(b.start(p), last)
}

func (b *backfill) stopDuringCalls() {
	first, p := b.someCall(), new(backfillProcess)
	p.after = func(ctx context.Context, call int) {
		if call == first {
			p.signal(os.Interrupt)
		}
		if call >= first {
			awaitClose(ctx, p.stopping)
		}
	}
	summary, _ := b.wait(b.start(p))
	require.True(b.t, summary.Stopped)
	require.Less(b.t, int(p.calls.Load()), first+backfillWorkers, "a call started after Ctrl-C")
}

// stopDuringPause rejects the calls of all workers for ten minutes.
func (b *backfill) stopDuringPause() {
	p, arrived := new(backfillProcess), make(chan struct{})
	p.before = func(ctx context.Context, call int) string {
		if call == backfillWorkers {
			close(arrived)
		}
		awaitClose(ctx, arrived)
		return "600"
	}
	p.answered = func(call int) {
		if call == backfillWorkers {
			p.signal(os.Interrupt)
		}
	}
	summary, _ := b.wait(b.start(p))
	require.True(b.t, summary.Stopped)
	require.EqualValues(b.t, backfillWorkers, p.calls.Load())
}

// twoCopies returns processes that get no answer until both have a call in flight.
func twoCopies() (first, second *backfillProcess) {
	arrived := [2]chan struct{}{make(chan struct{}), make(chan struct{})}
	meeting := func(i int) *backfillProcess {
		return &backfillProcess{before: func(ctx context.Context, call int) string {
			if call == 1 {
				close(arrived[i])
			}
			awaitClose(ctx, arrived[1-i])
			return ""
		}}
	}
	return meeting(0), meeting(1)
}

func (b *backfill) runTwoCopies() {
	p, q := twoCopies()
	b.start(p)
	b.start(q)
	first, _ := b.wait(p)
	second, _ := b.wait(q)
	require.Equal(b.t, len(b.list), first.Completed+second.Completed)
	require.Equal(b.t, len(b.list), first.Skipped+second.Skipped)
}

// killOneOfTwoCopies requires the survivor to reach a verdict on the other's rows.
func (b *backfill) killOneOfTwoCopies() {
	p, q := twoCopies()
	p.after = func(ctx context.Context, _ int) {
		p.signal(os.Kill)
		<-ctx.Done()
	}
	b.start(p)
	b.start(q)
	b.waitForKill(p, 1)
	summary, _ := b.wait(q)
	require.Equal(b.t, len(b.list), summary.Completed+summary.Skipped+summary.Interrupted)
}

// failSource must be the first fault, because it expects every listed row to be pending.
func (b *backfill) failSource() {
	pages := 1 + b.random.IntN(len(b.list)/b.page/4)
	p := b.start(&backfillProcess{failedPage: pages + 1})
	summary, _ := b.wait(p)
	require.Contains(b.t, p.stderr.String(), "/rows: 500")
	require.Equal(b.t, -1, summary.Listed)
	require.Equal(b.t, pages*b.page, summary.Completed)
	require.Zero(b.t, b.unsent(b.list[:pages*b.page]))
}

// editList deletes, adds, duplicates and reorders rows, so that no page or group stays the same.
func (b *backfill) editList() {
	b.list = slices.DeleteFunc(b.list, func(string) bool { return b.random.IntN(50) == 0 })
	b.addRows(b.added - len(b.list))
	for range 20 {
		b.list = append(b.list, b.list[b.random.IntN(len(b.list))])
	}
	b.random.Shuffle(len(b.list), func(i, j int) { b.list[i], b.list[j] = b.list[j], b.list[i] })
}

// finish runs the backfill undisturbed, and checks every row.
func (b *backfill) finish() {
	t := b.t
	summary, export := b.wait(b.start(&backfillProcess{export: true}))
	b.mu.Lock()
	defer b.mu.Unlock()
	for row, calls := range b.effects { // also of deleted rows
		require.Len(t, calls, 1, "%s was sent twice", row)
	}
	rows, groups := map[string]int{}, map[string]map[int]bool{} // interrupted, by process
	interrupted, seen := 0, map[string]bool{}
	for _, row := range b.list {
		var line backfillLine
		require.NoError(t, export.Decode(&line))
		require.Equal(t, row, line.Row, "the export follows the list")
		if line.Status != batch.Interrupted {
			require.Equal(t, backfillLine{Row: row, Status: batch.Skipped, Account: "account of " + row}, line)
			require.Len(t, b.effects[row], 1, "%s is done, but was never sent", row)
			continue
		}
		if interrupted++; seen[row] {
			continue // a duplicate's error has no record
		}
		seen[row] = true
		require.True(t, b.killed[line.Process], "%s is interrupted without a kill", row)
		if rows[line.Process]++; groups[line.Process] == nil {
			groups[line.Process] = map[int]bool{}
		}
		for _, call := range b.effects[row] {
			groups[line.Process][call] = true
		}
	}
	require.False(t, export.More())
	require.Equal(t, interrupted, summary.Interrupted)
	require.Equal(t, len(b.list)-interrupted, summary.Completed+summary.Skipped)
	for process := range b.killed {
		require.NotZero(t, rows[process], "the kill met no call")
		require.LessOrEqual(t, rows[process], backfillWorkers*b.group)
		require.LessOrEqual(t, len(groups[process]), backfillWorkers)
	}
	require.NotZero(t, b.limited)
	t.Logf("%d rows listed, %d sent, %d interrupted by %d kills %v; %d calls, %d of them limited",
		len(b.list), len(b.effects), interrupted, len(b.killed), slices.Sorted(maps.Values(rows)), b.calls, b.limited)
}

func awaitClose(ctx context.Context, c <-chan struct{}) {
	select {
	case <-c:
	case <-ctx.Done():
	}
}
