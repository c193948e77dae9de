//go:build unix

package tests

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/cli"
	"github.com/idembolt/idem/internal/result"
	"github.com/idembolt/idem/table"
)

// meteredService counts the requests to a service, and the bytes of its answers.
type meteredService struct {
	url             string
	store           idem.Store
	requests, bytes atomic.Int64
	wholeSearches   atomic.Int64 // for corrupt records, with their values
}

// newMeteredService has its records only in the journal, where a purge must find them too.
func newMeteredService(t *testing.T) *meteredService {
	g, err := idem.Open(filepath.Join(t.TempDir(), "idem.db"))
	require.NoError(t, err)
	now := time.Now()
	var writers sync.WaitGroup
	add := func(n int, scope, kind string, state idem.State, age time.Duration) {
		for i := range n {
			writers.Go(func() {
				at := now.Add(-age)
				_, err := g.Store().Create(t.Context(), idem.Record{
					Key: idem.Key{Scope: scope, ID: fmt.Sprint(i)}, Kind: kind, State: state, Value: []byte("{}"),
					CreatedAt: at, StartedAt: at, UpdatedAt: at, ExpiresAt: now.Add(time.Hour),
				})
				assert.NoError(t, err)
			})
		}
	}
	add(2000, "charge", "func", idem.Completed, 72*time.Hour)
	add(3, "eu:refund", "refund", idem.Failed, 5*time.Hour)
	add(100, "fetch", "run", idem.Failed, time.Minute) // the size of each takes a request
	writers.Wait()
	output := result.Chunks{Kind: "run.chunk", Key: idem.Key{Scope: "charge", ID: "7"}, Version: 1}
	hidden := result.NewChunkWriter(g.Store(), output, 1<<30, time.Hour)
	hidden.Add(make([]byte, result.ChunkSize))
	require.NoError(t, hidden.Err())

	s, api := new(meteredService), admin.New(g, admin.Config{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.requests.Add(1)
		if r.URL.Query().Get("values") == "true" && strings.Contains(r.URL.RawQuery, admin.StateDamaged) {
			s.wholeSearches.Add(1)
		}
		api.ServeHTTP(meteredWriter{w, &s.bytes}, r)
	}))
	t.Cleanup(func() {
		server.Close()
		require.NoError(t, g.Close())
	})
	s.url, s.store = server.URL, g.Store()
	return s
}

type meteredWriter struct {
	http.ResponseWriter
	bytes *atomic.Int64
}

func (w meteredWriter) Write(b []byte) (int, error) {
	w.bytes.Add(int64(len(b)))
	return w.ResponseWriter.Write(b)
}

// run requires that a command costs no more than its selected records and its lookups explain.
func (s *meteredService) run(t *testing.T, command string, selected, lookups int) (stdout string) {
	s.requests.Store(0)
	s.bytes.Store(0)
	var out, errOut strings.Builder
	args := append(strings.Fields(command), "--addr", s.url)
	code := cli.Run(t.Context(), args, strings.NewReader(""), &out, &errOut, func(string) string { return "" })
	require.Zero(t, code, errOut.String())
	assert.LessOrEqual(t, int(s.requests.Load()), 35+lookups, "requests")
	assert.LessOrEqual(t, int(s.bytes.Load()), 15_000+400*selected+1000*lookups, "bytes")
	return out.String()
}

func TestServiceSendsOnlyWhatIsSelected(t *testing.T) {
	t.Parallel()
	s := newMeteredService(t)
	for conditions, selected := range map[string]int{
		"--state interrupted":                           0,
		"--contains nowhere":                            0,
		"--prefix run":                                  0, // but a chunk
		"--error nothing":                               0,
		"--state failed --older-than 2d":                0,
		"--state completed,interrupted --since 1h":      0,
		"--state failed,interrupted --scope *r* --id x": 0,
		"--scope eu:refund":                             3,
		"--scope *:refund":                              3,
		"--kind refund,inbox":                           3,
		"--match eu:*":                                  3,
		"--id 2":                                        3,
		"--state failed --older-than 1h":                3,
		"--state failed":                                103,
		"--since 1h":                                    100,
		"--state failed,completed --kind run,refund":    103,
	} {
		for command, want := range map[string]struct{ lines, lookups int }{
			"ls -o name --limit 0":                    {selected, selected},
			"ls -o name --limit 5":                    {min(5, selected), 5},
			"ls -o name --limit 5 --sort age":         {min(5, selected), 5},
			"purge -o name --dry-run":                 {selected, selected},
			"extend -o name --dry-run --retention 9d": {selected, selected},
			"export": {selected + 2, 0}, // with its header and its end
		} {
			t.Run(command+" "+conditions, func(t *testing.T) {
				out := s.run(t, command+" "+conditions, selected, want.lookups)
				require.Equal(t, want.lines, strings.Count(out, "\n"))
			})
		}
	}
	t.Run("export of a table", func(t *testing.T) {
		users, err := table.New[string](s.store, "users", table.WithUnique("name", strings.ToLower))
		require.NoError(t, err)
		_, err = users.Insert(t.Context(), "1", "Ada")
		require.NoError(t, err)
		require.Equal(t, 2+2, strings.Count(s.run(t, "export --kind table.unique", 2, 0), "\n"))
	})
	for _, three := range []string{"--state failed --older-than 1h", "charge/10 charge/1 charge/2"} {
		t.Run("purge --backup "+three, func(t *testing.T) {
			backup := filepath.Join(t.TempDir(), "backup.jsonl")
			s.run(t, "purge --yes --backup "+backup+" "+three, 3, 15)
			saved, err := os.ReadFile(backup)
			require.NoError(t, err)
			require.Equal(t, 3+2, strings.Count(string(saved), "\n"))
		})
	}
}

// A file verifies a whole record even if the query omits its value.
func TestFilteredExportCopiesNoValuesToFindCorruptionInAFile(t *testing.T) {
	t.Parallel()
	s := newMeteredService(t)
	s.run(t, "export --scope eu:refund", 3, 0)
	require.Zero(t, s.wholeSearches.Load())
}

// A service is searched for each sort of record, whereas a file is read in one pass.
func TestPartialExportOfAServiceEqualsThatOfItsFile(t *testing.T) {
	t.Parallel()
	file := newSite(t, "closed")
	file.insert("1", "first")
	file.insert("10", "second")
	file.large("a", 2)
	file.pipe(0, strings.NewReader("1\n1@2\n"), "each --db "+file.path+" --scope mail -- true")
	recordsOf := func(conditions string) []string {
		export, _ := file.pipe(0, nil, "export "+conditions)
		lines := strings.Split(strings.TrimSpace(export), "\n")
		return lines[1 : len(lines)-1]
	}
	want := make(map[string][]string)
	for _, conditions := range []string{
		"--id 1", "--scope mail", "--kind table", "--kind table.unique", "--state completed", "--kind each.command",
		"--prefix " + largeValue().Key.String(), "--kind " + largeValue().Kind,
	} {
		want[conditions] = recordsOf(conditions)
		require.NotEmpty(t, want[conditions], conditions)
	}
	g, err := idem.Open(file.path, admin.Socket(admin.Config{}))
	require.NoError(t, err)
	defer func() { require.NoError(t, g.Close()) }()
	for conditions, records := range want {
		require.Equal(t, records, recordsOf(conditions), conditions)
	}
}
