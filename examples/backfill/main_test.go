package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"sort"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestMain lets the test binary be the program.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "backfill" {
		main()
		return
	}
	os.Exit(m.Run())
}

// world is the program's folder, its source and its API.
type world struct {
	t           *testing.T
	dir         string
	source, api *httptest.Server

	mu           sync.Mutex // the test holds it, except during run
	list         []row      // sorted by id
	pages, calls int
	failedPage   int                       // the number of the page that gets a status of 500
	limited      map[int]bool              // the calls that get a status of 429
	limitedAt    map[string]time.Time      // by row
	early        int                       // rows that returned before their Retry-After
	broken       func(http.ResponseWriter) // answers the first call, after its effects
	effects      map[string]int
}

func newWorld(t *testing.T, n int) *world {
	w := &world{t: t, dir: t.TempDir(), limitedAt: map[string]time.Time{}, effects: map[string]int{}}
	for i := range n {
		w.list = append(w.list, row{fmt.Sprintf("%06d", i), fmt.Sprintf("user%d@example.com", i)})
	}
	w.source, w.api = serve(w, w.page), serve(w, w.create)
	w.mu.Lock()
	return w
}

func serve[T any](w *world, handle func(http.ResponseWriter, T)) *httptest.Server {
	server := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		var request T
		if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
			w.t.Error(err)
			return
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		handle(rw, request)
	}))
	w.t.Cleanup(server.Close)
	return server
}

func (w *world) page(rw http.ResponseWriter, request struct{ After string }) {
	if w.pages++; w.pages == w.failedPage {
		rw.WriteHeader(http.StatusInternalServerError)
		return
	}
	from := sort.Search(len(w.list), func(i int) bool { return w.list[i].ID > request.After })
	_ = json.NewEncoder(rw).Encode(w.list[from:min(from+500, len(w.list))])
}

func (w *world) create(rw http.ResponseWriter, group []row) {
	if w.calls++; w.limited[w.calls] {
		for _, r := range group {
			w.limitedAt[r.ID] = time.Now()
		}
		rw.Header().Set("Retry-After", "2") // longer than the default pause
		rw.WriteHeader(http.StatusTooManyRequests)
		return
	}
	var accounts []string
	for _, r := range group {
		if time.Since(w.limitedAt[r.ID]) < 2*time.Second {
			w.early++
		}
		w.effects[r.ID]++
		accounts = append(accounts, "account of "+r.Email)
	}
	if w.broken != nil && w.calls == 1 {
		w.broken(rw)
		return
	}
	_ = json.NewEncoder(rw).Encode(accounts)
}

// run returns the program's export and log, and requires the given exit code.
func (w *world) run(code int) (export, log string) {
	w.t.Helper()
	self, err := os.Executable()
	require.NoError(w.t, err)
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(w.t.Context(), self, "backfill")
	cmd.Dir, cmd.Stdout, cmd.Stderr = w.dir, &stdout, &stderr
	cmd.Env = append(os.Environ(), "SOURCE_URL="+w.source.URL, "API_URL="+w.api.URL)
	w.mu.Unlock()
	err = cmd.Run()
	w.mu.Lock()
	require.Equal(w.t, code, cmd.ProcessState.ExitCode(), "%v: %s", err, &stderr)
	return stdout.String(), stderr.String()
}

// finish requires a run that exports the list in its order, with one effect for each row.
func (w *world) finish() (log string) {
	w.t.Helper()
	export, log := w.run(0)
	lines := slices.Collect(strings.Lines(export))
	require.Equal(w.t, len(w.list), len(lines))
	for i, r := range w.list {
		require.Equal(w.t, r.ID+"\taccount of "+r.Email+"\n", lines[i])
	}
	w.requireOneEffectEach()
	return log
}

func (w *world) requireOneEffectEach() {
	w.t.Helper()
	for _, r := range w.list {
		require.Equal(w.t, 1, w.effects[r.ID], r.ID)
	}
}

func TestBackfill(t *testing.T) {
	w := checkBackfill(t, 3000)
	w.list = slices.Insert(w.list[1:], 10, row{"000010a", "new@example.com"})
	require.Contains(t, w.finish(), ": 1 completed, ")
}

func TestLargeBackfill(t *testing.T) {
	needs.Time(t)
	checkBackfill(t, 200_000)
}

func checkBackfill(t *testing.T, n int) *world {
	w := newWorld(t, n)
	w.limited = map[int]bool{7: true}
	w.finish()
	require.NotEmpty(t, w.limitedAt)
	require.Zero(t, w.early)
	return w
}

func TestFailingSource(t *testing.T) {
	w := newWorld(t, 2000)
	w.failedPage = 3
	export, log := w.run(1)
	require.Empty(t, export)
	require.Contains(t, log, "500 Internal Server Error")
	require.Equal(t, 1000, len(w.effects))

	w.failedPage = w.pages + 5 + 2 // the batch reads five pages, and the export fails at its second
	export, _ = w.run(1)
	require.Equal(t, 500, strings.Count(export, "\n"))
	w.finish()
}

func TestChangedRow(t *testing.T) {
	w := newWorld(t, 10)
	w.finish()
	w.list[3].Email = "changed@example.com"
	_, log := w.run(1)
	require.Contains(t, log, "9 skipped, 1 failed")
	w.requireOneEffectEach()
}

func TestUnreachableAPI(t *testing.T) {
	w := newWorld(t, 300)
	w.api.Close()
	_, log := w.run(1)
	require.Contains(t, log, "300 items: 300 failed")
	w.api = serve(w, w.create)
	w.finish()
}

func TestUnknownOutcome(t *testing.T) {
	for name, broken := range map[string]func(http.ResponseWriter){
		"status 500":      func(rw http.ResponseWriter) { rw.WriteHeader(http.StatusInternalServerError) },
		"no answer":       func(http.ResponseWriter) { panic(http.ErrAbortHandler) },
		"cut answer":      func(rw http.ResponseWriter) { _, _ = fmt.Fprint(rw, `["account of`) },
		"too few results": func(rw http.ResponseWriter) { _, _ = fmt.Fprint(rw, `[]`) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 300)
			w.broken = broken
			for range 2 {
				export, log := w.run(1)
				require.Empty(t, export)
				require.Contains(t, log, " interrupted\n")
				w.requireOneEffectEach()
			}
		})
	}
}
