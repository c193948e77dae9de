//go:build unix

package tests

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/admin/ui"
	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/testkit/needs"
)

const (
	fullDay = 24 * time.Hour
	// farOff exceeds every retention in these tests, and any downtime that a store accepts.
	farOff = 7000*fullDay + 17*time.Minute
)

var (
	anyDate = regexp.MustCompile(`\d{4}-\d\d-\d\d[T ]\d\d:\d\d`)
	// storeTimeField matches the only fields that show store time.
	storeTimeField = regexp.MustCompile(`(?i)store.time\W+[^\s,]+`)
)

// offsetStore is a used store whose time differs from the wall clock.
type offsetStore struct {
	*usedStore
	guard *idem.Guard
}

func forEachOffset(t *testing.T, test func(t *testing.T, s offsetStore, ahead bool)) {
	t.Helper()
	for name, by := range map[string]time.Duration{"behind": -farOff, "ahead": farOff} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u := &usedStore{t: t, dir: needs.SocketDir(t)}
			path := filepath.Join(u.dir, "idem.db")
			file, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{})
			require.NoError(t, err)
			require.NoError(t, errors.Join(file.SkipVersions(t.Context(), 1), file.Close())) // a store that was never written follows the clock
			db, err := engine.Open(t.Context(), path, engine.Config{Visitor: true, SegmentBytes: 64 << 10})
			require.NoError(t, err)
			require.NoError(t, errors.Join(db.MoveTime(by), db.Close()))
			g, err := idem.Open(path, admin.Socket(admin.Config{}))
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, g.Close()) })
			require.WithinDuration(t, time.Now().Add(by), idem.StoreNow(g.Store()), time.Minute)
			use(t, g, "old")
			test(t, offsetStore{u, g}, by > 0)
		})
	}
}

// requireDates checks that a text has dates, and that all are near the present.
func requireDates(t *testing.T, what, text string) {
	t.Helper()
	dates := anyDate.FindAllString(storeTimeField.ReplaceAllString(text, ""), -1)
	assert.NotEmpty(t, dates, "%s: %s", what, text)
	for _, date := range dates {
		at, err := time.Parse(time.DateOnly, date[:len(time.DateOnly)])
		require.NoError(t, err)
		if time.Since(at).Abs() > farOff/2 && !expiry.IsForever(at) {
			t.Errorf("%s shows %s: %s", what, date, text)
			return
		}
	}
}

func (s offsetStore) requireDates(commands ...string) {
	for _, command := range commands {
		args := strings.Fields(strings.ReplaceAll(command, "$DIR", s.dir))
		code, out, errOut := (&shop{s.t, s.dir}).run(args...)
		require.Zero(s.t, code, "%s: %s", command, errOut)
		requireDates(s.t, command, out+errOut)
	}
}

func TestCommandsShowWallClockDates(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	forEachOffset(t, func(t *testing.T, s offsetStore, _ bool) {
		token := strings.TrimSpace(s.run(0, "token issue --scope signup"))
		require.NoError(t, os.WriteFile(filepath.Join(s.dir, "items"), []byte("a\n"), 0o600))
		everywhere := []string{
			"token issue --scope signup -o json", "each --scope items --file $DIR/items -o json -- true",
			"ls -o csv", "get old/9", "get " + strings.Fields(s.run(0, "ls --kind token -o name"))[0] + " -o json",
		}
		for _, command := range []string{
			"ls", "get old/1", "get parcel/old", "stats", "report", "info", "fsm show parcel/old", "outbox ls --parked",
			"token inspect --scope signup " + token,
		} {
			everywhere = append(everywhere, command, command+" -o json")
		}
		s.requireDates(everywhere...)
		s.requireDates("top -o json", "resolve old/19 --completed --reason charged")
		require.NoError(t, s.guard.Close())
		s.requireDates(everywhere...)

		s.run(0, "outbox retry old")
		s.run(0, "snapshot $DIR/copy.db")
		require.NoError(t, os.WriteFile(filepath.Join(s.dir, "all.jsonl"), []byte(s.run(0, "export")), 0o600))
		s.run(0, "import $DIR/items --scope imported")
		s.requireDates("outbox stats", "outbox stats -o json", "verify $DIR/copy.db -o json", "verify $DIR/all.jsonl -o json")
		created := regexp.MustCompile(`"created_at":[^,]*`).FindString(s.run(0, "get imported/a -o json"))
		requireDates(t, "import", created)
	})
}

func TestAdminShowsWallClockDates(t *testing.T) {
	t.Parallel()
	forEachOffset(t, func(t *testing.T, s offsetStore, _ bool) {
		s.run(0, "token issue --scope signup")
		api, pages := admin.New(s.guard, admin.Config{}), ui.New(s.guard, ui.Config{})
		defer func() { require.NoError(t, errors.Join(api.Close(), pages.Close())) }()
		get := func(h http.Handler, path string) string {
			w := httptest.NewRecorder()
			h.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil))
			require.Equal(t, http.StatusOK, w.Code, "%s: %s", path, w.Body)
			return w.Body.String()
		}
		for _, path := range []string{"info", "history", "records", "record?key=old/1", "summary", "outbox?parked=true"} {
			requireDates(t, path, get(api, "/v1/"+path))
		}
		for _, path := range []string{"", "records", "record?key=old/9", "record?key=parcel/old", "tokens", "outbox?parked=true"} {
			requireDates(t, "page "+path, get(pages, "/"+path))
		}
		require.Contains(t, get(pages, "/records?older_than="+time.Now().Add(2*fullDay).Format(time.DateOnly)), "old/1")
		require.NotContains(t, get(pages, "/records?older_than="+time.Now().Add(-2*fullDay).Format(time.DateOnly)), "old/1")

		server := httptest.NewServer(api)
		defer server.Close()
		client, err := admin.Connect(t.Context(), server.Client(), server.URL)
		require.NoError(t, err)
		key := idem.Key{Scope: "old", ID: "1"}
		want, err := s.guard.Store().Get(t.Context(), key)
		require.NoError(t, err)
		got, err := client.Get(t.Context(), key)
		require.NoError(t, err)
		require.Equal(t, want, got, "a client is a store, and keeps store time")
	})
}

func TestFiltersTakeWallClockDates(t *testing.T) {
	t.Parallel()
	forEachOffset(t, func(t *testing.T, s offsetStore, ahead bool) {
		date := func(d time.Duration) string { return time.Now().Add(d).UTC().Format(time.RFC3339Nano) }
		count := func(filter string) int { return len(strings.Fields(s.run(0, "ls old/ -o name "+filter))) }
		require.Zero(t, count("--older-than "+date(-7*fullDay)))
		require.Zero(t, count("--expires-within "+date(time.Minute)))
		require.Equal(t, 40, count("--expires-within "+date(farOff/2)))
		require.Equal(t, 40, count("--older-than "+date(0)))
		require.NotContains(t, s.run(0, "export --older-than "+date(-7*fullDay)), "old/1")

		s.run(0, "purge -y --older-than "+date(-7*fullDay))
		s.run(0, "resolve -y --retry --reason asked --older-than "+date(-7*fullDay))
		require.Equal(t, 40, count(""), "nothing is a week old")

		code, _, errOut := (&shop{t, s.dir}).run("purge", "-y", "--state", "completed", "--older-than", date(0))
		require.Zero(t, code, errOut)
		if ahead { // by store time the records were made after the date
			require.Equal(t, 40, count(""))
			require.Contains(t, errOut, "use a duration")
		} else {
			require.Equal(t, 8, count(""))
		}
	})
}
