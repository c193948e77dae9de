package tests

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/stepstest"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// story is something that happens to a store, and the verdict with which an operator would agree. Add one for every new finding.
type story struct {
	name     string
	happen   func(*shop)
	findings []string // "SEVERITY NAME"; there must be no others
	shows    string   // a pattern in the report and its page
	hides    string   // a pattern in neither the report nor the findings
	recent   bool     // report --since 24h must have the same findings
}

var stories = []story{
	{name: "jobs fail once", happen: failOnce, shows: `14 retryable errors`},
	{name: "jobs fail once and expire", happen: func(s *shop) {
		failOnce(s)
		s.rewrite(func(rec *idem.Record) { rec.ExpiresAt = rec.UpdatedAt })
		s.exits(0, "purge", "--expired", "--yes")
	}},
	{name: "jobs fail once and are purged", happen: func(s *shop) {
		failOnce(s)
		s.exits(0, "purge", "--prefix", "job", "--yes")
	}},
	{name: "a batch is stopped eight times and finishes", happen: func(s *shop) {
		_, args := s.eachOf(200, `[ $(($1 % 20)) != 0 ] || [ $1 -gt 160 ] || kill $PPID`, "-j", "4", "--graceful")
		for range 8 {
			s.run(args...)
		}
		s.exits(0, args...)
	}},
	{name: "a nightly list is skipped", happen: func(s *shop) {
		for range 14 {
			s.batch(0, 20, "true", "--keep-listed")
		}
	}},
	{name: "a nightly list has one bad item", findings: []string{"note retryable"}, happen: func(s *shop) {
		s.batch(0, 1, `[ $1 = 1 ]`)
		s.exits(0, "export", "--with-secret", "records") // the history forgets the success, as it does after a day
		require.NoError(s.t, os.Remove(filepath.Join(s.dir, "idem.db")))
		s.exits(0, "import", "records")
		s.batch(1, 2, `[ $1 = 1 ]`, "--retries", "10", "--retry-delay", "0")
	}},
	{name: "a daily timer", happen: lateReplay("--once-per", "day")},
	{name: "a weekly timer", happen: lateReplay("--once-per", "week")},
	{name: "a monthly timer", happen: lateReplay("--once-per", "month")},
	{name: "a retry just in time", happen: lateReplay("--retention", "24h"), findings: []string{"warning short-retention"}},
	{name: "a daily quota", shows: `Paused at --limit: s \(48 of 50 not started`, happen: func(s *shop) {
		s.batch(0, 50, "true", "--limit", "2")
		s.batch(0, 50, "true", "--limit", "0")
		s.calls(20, 1, nil)
	}},
	{name: "a batch is running", happen: runningBatch(gatedItem), shows: `In progress: s \(about 4\d of 50`},
	{name: "a batch pauses between items", happen: runningBatch("true", "--delay", "1h"), shows: `In progress: s \(about 4\d of 50`},
	{name: "webhooks with a final slash", hides: "% failed", happen: func(s *shop) {
		url := s.proxyFor(func(http.ResponseWriter, *http.Request) {}, "--route", "POST /h webhook=true key-fields=id")
		for id := range 12 {
			deliver(s.t, url+"/h/", fmt.Sprintf(`{"id":%d}`, id), 1)
		}
	}},
	{name: "redirects for a final slash", happen: retryAfter(http.StatusTemporaryRedirect), hides: "% failed"},
	{name: "retries after 401", happen: retryAfter(http.StatusUnauthorized)},
	{name: "retries after 429", happen: retryAfter(http.StatusTooManyRequests)},
	{name: "a shop declines some cards", shows: "card declined", happen: func(s *shop) {
		s.calls(1, 2, idem.Permanent(errors.New("card declined")))
		s.calls(1, 100, nil)
	}},
	{name: "a signal stops a batch", findings: []string{"note unfinished-batches"}, shows: `s \(\d+ of 500 not started, last item`, happen: func(s *shop) {
		s.batch(143, 500, `[ $1 != 20 ] || kill $PPID`, "--graceful")
		s.batch(0, 500, `[ $1 != 20 ] || kill $PPID`, "--limit", "0")
		for newer := range 25 {
			s.exits(0, "run", "--scope", fmt.Sprint("job", newer), "--key", "a", "true")
		}
	}},
	{name: "--fail-fast", findings: []string{"note retryable", "note unfinished-batches"}, shows: `47 of 50 not started`, hides: "resume", happen: func(s *shop) {
		s.batch(1, 50, `[ $1 != 3 ]`, "--fail-fast", "-j", "1")
	}},
	{name: "--max-failures in an open pipe", findings: []string{"note retryable", "note unfinished-batches"}, shows: `at least 48 not started`, happen: func(s *shop) {
		s.startProgram("sh", "-c", "mkfifo pipe; exec 3<>pipe; seq 50 >&3; idemctl each --scope s --max-failures 2 false <&3").end(s.t)
	}},
	{name: "items will be retried", findings: []string{"note retryable"}, shows: `2 keys failed, and the next call retries them.*exit code 3`, happen: func(s *shop) {
		s.batch(1, 5, `[ $1 -gt 2 ] || exit 3`)
	}},
	{
		name: "a file always gets 503", recent: true, findings: []string{"problem keeps-failing"}, happen: alwaysUnavailable,
		shows: `failed 4 times since 20\S+ \(3d ago\): upload/stuck.jpg \(.*503 Service Unavailable`,
	},
	{
		name: "a file always gets 503, and another has failed once", findings: []string{"problem keeps-failing", "note retryable"},
		shows: `1 key failed, and the next call retries it;.*upload/new.jpg`, hides: "earlier periods",
		happen: func(s *shop) { alwaysUnavailable(s); s.upload(errUnavailable, "new.jpg") },
	},
	{
		name: "a file is rejected for good", recent: true, findings: []string{"note permanent-failures"}, shows: `1 key failed permanently.*upload/a.exe .*not accepted`,
		happen: func(s *shop) { s.upload(idem.Permanent(errors.New("not accepted")), "a.exe") },
	},
	{name: "a night's outage has healed", recent: true, happen: healedOutage},
	{name: "a scope fails permanently", findings: []string{"note failed-calls"}, shows: `(?s)shop0 \(its latest 50 attempts failed\).*ls --scope shop0 `, happen: failingScope(idem.Permanent(errors.New("down")))},
	{name: "a scope fails with plain errors", findings: []string{"note failed-calls"}, shows: `shop0 \(its latest 50 attempts failed\)`, hides: "webhook", happen: failingScope(errors.New("down"))},
	{name: "a scope's failures are replayed", recent: true, findings: []string{"note failed-calls"}, shows: `shop0 \(its latest 12 attempts failed\)`, happen: func(s *shop) {
		for range 2 {
			s.calls(1, 12, idem.Permanent(errors.New("down")))
		}
	}},
	{name: "a declined card is retried", shows: "card declined", happen: func(s *shop) {
		s.calls(1, 2, idem.Permanent(errors.New("card declined")))
		s.calls(1, 100, nil)
		s.calls(1, 2, nil)
	}},
	{name: "a Go program has a space in its scope", findings: []string{"warning refused-keys"}, hides: "webhook", happen: func(s *shop) {
		require.ErrorIs(s.t, s.call(idem.Key{Scope: "post:Main Account", ID: "1"}, nil), idem.ErrInvalidKey)
		require.Regexp(s.t, "scope.*IDFor", s.exits(0, "doctor"))
	}},
	{name: "a request has no credentials", findings: []string{"warning refused-keys"}, happen: postAnonymously,
		shows: "1 request was rejected in 14 days for lack of credentials", hides: "required format|help keys|no-scope"},
	{name: "a job is killed", findings: []string{"problem interrupted"}, shows: `(?s)get .*tiny/a.*tiny\b[^/]`, happen: func(s *shop) {
		s.calls(20, 2, nil)
		s.exits(137, "run", "--scope", "tiny", "--key", "a", "sh", "-c", "kill -9 $$")
	}},
	{name: "a manual rerun timed out, and blocks the job", findings: []string{"problem interrupted"}, shows: `get .*run/a`, happen: func(s *shop) {
		s.exits(124, "run", "--key", "a", "--on-interrupted", "rerun", "--timeout", "10ms", "sleep", "600")
		s.exits(76, "run", "--key", "a", "sleep", "600")
	}},
	{name: "the store is full", findings: []string{"warning store-errors"}, shows: "MaxRecords", hides: "corrupt", happen: func(s *shop) {
		s.calls(1, 3, nil, idem.WithBolt(idem.BoltConfig{MaxRecords: 2}))
	}},
	{name: "a program has reached MaxBytes", findings: []string{"warning store-errors"}, shows: "MaxBytes", hides: "corrupt", happen: reachMaxBytes},
	{name: "form tokens are waiting", hides: "(?i)running|in progress", happen: issueTokens},
	{name: "form tokens have expired", hides: "(?i)running|in progress", happen: func(s *shop) {
		issueTokens(s)
		s.rewrite(func(rec *idem.Record) { rec.LeaseUntil, rec.ExpiresAt = rec.UpdatedAt, rec.UpdatedAt })
		require.NotRegexp(s.t, "(?i)interrupted|unresolved|unknown", s.exits(0, "check"))
		require.Len(s.t, strings.Fields(s.exits(0, "ls", "--state", "expired", "-o", "name")), 3)
	}},
	{name: "a weekly backup runs beside an hourly job", happen: slowBackup},
	{name: "items are given up", findings: []string{"note given-up"}, shows: `(?s)2 commands failed permanently.*exit code 3.*get .*s/[12]`, happen: giveUp},
	{name: "items are given up and marked as done", happen: func(s *shop) {
		giveUp(s)
		for _, item := range []string{"1", "2"} {
			s.exits(0, "run", "--scope", "s", "--key", item, "--mark-done", "--force", "--", "sh", "-c", "exit 3", "sh", item)
		}
	}},
	{name: "last night's batch was stopped", recent: true, findings: []string{"note unfinished-batches"}, shows: `period ended: dump@\S+ \(\d+ of 500 not started`, hides: promise, happen: func(s *shop) {
		stopLastNight(s)
		require.Regexp(s.t, `dump@.*\s\d+\s+500\s`, s.exits(0, "stats", "--scope", "dump@*"))
	}},
	{name: "a listing fails", recent: true, findings: []string{"note failed-listing"}, shows: `failed in s \(.*no page 2\)`, happen: func(s *shop) {
		s.listRows("s", 5, errors.New("no page 2"))
	}},
	{name: "last night's listing failed", findings: []string{"note failed-listing"}, shows: `no page 1`, hides: promise, happen: func(s *shop) {
		s.listRows("dump@2001-01-01@UTC", 0, errors.New("no page 1"))
	}},
	{name: "the next day's listing has succeeded", happen: func(s *shop) {
		s.listRows("dump@2001-01-01@UTC", 0, errors.New("no page 1"))
		s.listRows("dump@2001-01-02@UTC", 5, nil)
	}},
	{name: "the next day's batch has succeeded", recent: true, happen: func(s *shop) {
		stopLastNight(s)
		s.dump(0, "2001-01-02@UTC", 2, "true")
	}},
	{name: "an hourly batch has failed for 22 hours", recent: true, findings: []string{"note retryable"}, shows: `(?s)1 key failed in a period that has ended.*omits 21 keys of earlier periods.*dump@\* \(22 periods\)`, hides: promise + "|more scope", happen: func(s *shop) {
		for hour := range 22 {
			s.dump(1, fmt.Sprintf("2001-01-01T%02d_00:00@UTC", hour), 1, "false")
		}
		require.NotRegexp(s.t, promise, s.exits(0, "stats", "--scope", "dump@2001-01-01T21_00:00@UTC"))
	}},
	{name: "a day's failure is final", recent: true, findings: []string{"note failed-period"}, shows: "exit code 1", hides: promise + "|purge|mark|earlier periods", happen: func(s *shop) {
		s.exits(1, "run", "--key", "news", "--once-per", "day", "--on-failure", "replay", "false")
	}},
	{name: "three days' failures are final", recent: true, findings: []string{"note failed-period"}, shows: "omits 2 keys of earlier periods", happen: func(s *shop) {
		for day := range 3 {
			s.exits(1, "run", "--key", fmt.Sprintf("news@2001-01-%02d@UTC", 1+day), "--on-failure", "replay", "false")
		}
	}},
	{name: "a large dump runs after 24 small ones", happen: largeDump(1, 10*time.Minute)},
	{name: "a dump has run for two hours", findings: []string{"warning stuck"}, happen: largeDump(1, 2*time.Hour)},
	{name: "a dump runs for the third time", recent: true, findings: []string{"note rerunning"}, shows: `running again.*dump@\S+/25`, happen: largeDump(3, time.Minute)},
	{name: "operations fail between steps, and retries finish them", happen: book(failedThird, stepstest.Job{})},
	{name: "a compensation fails, and a retry finishes it", happen: func(s *shop) {
		book(failedUndo, stepstest.Job{Saga: true})(s)
		for _, id := range []string{"2", "3"} { // so that the declined booking is routine
			require.NoError(s.t, s.call(idem.Key{Scope: bookKey.Scope, ID: id}, nil))
		}
	}},
	{
		name: "an operation failed after two steps", recent: true, findings: []string{"note unfinished-steps", "note retryable"}, happen: book(failedThird),
		shows: `(?s)nothing continues by itself; a call can resume book/1 until 20\d\d-.*1 key failed, and`, hides: "INTERRUPTED",
	},
	{
		name: "an operation failed after two steps, and its input has changed", findings: []string{"note unfinished-steps", "note retryable"},
		shows: `(?s)3 calls with that key had different input.*75.0% mismatched`, happen: func(s *shop) {
			book(failedThird)(s)
			for range 3 {
				require.ErrorIs(s.t, s.call(bookKey, "changed"), idem.ErrMismatch)
			}
		},
	},
	{name: "an operation failed after two steps, and expired", happen: expireAfter(book(failedThird))},
	{
		name: "a saga stopped while undoing", recent: true, findings: []string{"note unfinished-undo", "note retryable"}, happen: book(failedUndo),
		shows: `(?s)1 saga stopped while undoing.*resume book/1 until.*get .*book/1`,
	},
	{
		name: "rows and states will reach five years", findings: []string{"note expiring-data"}, happen: dataExpiringIn(89, idem.MaxRetention),
		shows: `(?s)users \(1 record.*orders \(1 record.*extend --scope users`,
	},
	{name: "rows will reach five years after a migration to a slower clock", findings: []string{"note expiring-data"}, happen: func(s *shop) {
		dataExpiringIn(30, idem.MaxRetention)(s)
		s.rewrite(func(rec *idem.Record) { rec.ExpiresAt = rec.ExpiresAt.Add(-time.Minute) })
	}},
	{name: "rows and states have over 90 days left", happen: dataExpiringIn(91, idem.MaxRetention)},
	{name: "rows and states have expired", happen: dataExpiringIn(-1, idem.MaxRetention)},
	{name: "rows expire daily under a chosen retention", happen: dataExpiringIn(1, 30*24*time.Hour)},
}

// book calls the key book/1 once for each job.
func book(jobs ...stepstest.Job) func(*shop) {
	return func(s *shop) {
		for _, job := range jobs {
			callJob(s.t, filepath.Join(s.dir, "idem.db"), job)
		}
	}
}

func expireAfter(happen func(*shop)) func(*shop) {
	return func(s *shop) {
		happen(s)
		s.rewrite(func(rec *idem.Record) { rec.ExpiresAt = rec.UpdatedAt })
	}
}

// promise matches what no text may say about a period that has ended.
const promise = `next call|resume|Repeat|a retry`

func TestStories(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	for _, c := range stories {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			require.NoError(t, os.Chmod(s.dir, 0o700))
			c.happen(s)
			c.check(s)
			if len(c.findings) > 0 { // a service sends its own summary
				g, err := idem.Open(filepath.Join(s.dir, "idem.db"), admin.Socket(admin.Config{}))
				require.NoError(t, err)
				defer func() { require.NoError(t, g.Close()) }()
				c.check(s)
			}
		})
	}
}

func (c story) check(s *shop) {
	t := s.t
	code, doctor, _ := s.run("doctor", "--strict", "--json")
	report := s.exits(0, "report")
	for _, document := range []string{doctor, s.exits(0, "report", "-o", "json")} {
		require.ElementsMatch(t, c.findings, findingsIn(t, document), report)
	}
	if c.recent {
		require.ElementsMatch(t, c.findings, findingsIn(t, s.exits(0, "report", "--since", "24h", "-o", "json")))
	}
	require.Equal(t, len(c.findings) == 0 || strings.HasPrefix(c.findings[0], "note"), code == 0, "notes do not fail --strict")

	page := html.UnescapeString(s.exits(0, "report", "--html", "-"))
	require.Equal(t, len(c.findings), strings.Count(page, `<article class="finding`))
	for _, text := range []string{report, page} {
		require.Equal(t, len(c.findings) == 0, strings.Contains(text, "Nothing needs attention"), report)
		require.Regexp(t, c.shows, text)
	}
	if c.hides != "" {
		require.NotRegexp(t, c.hides, report+doctor)
	}
	if len(c.findings) == 0 && !strings.Contains(report, "Most frequent errors") {
		require.LessOrEqual(t, strings.Count(report, "\n"), 12, report)
	}
}

// findingsIn returns "SEVERITY NAME" for each finding in the JSON of report or doctor.
func findingsIn(t *testing.T, document string) (found []string) {
	t.Helper()
	var parsed struct {
		Findings []struct{ Name, Severity string }
	}
	require.NoError(t, json.Unmarshal([]byte(document), &parsed), document)
	for _, f := range parsed.Findings {
		found = append(found, f.Severity+" "+f.Name)
	}
	return found
}

func (s *shop) batch(want, items int, script string, flags ...string) {
	s.t.Helper()
	_, args := s.eachOf(items, script, flags...)
	s.exits(want, args...)
}

// calls has a Go program call some keys in each of some scopes. A single scope is shop0, which is not among several.
func (s *shop) calls(scopes, keys int, result error, opts ...idem.Option) {
	g, err := idem.Open(filepath.Join(s.dir, "idem.db"), opts...)
	require.NoError(s.t, err)
	for i := range scopes * keys {
		key := idem.Key{Scope: fmt.Sprint("shop", scopes-1+i/keys), ID: fmt.Sprint(i)}
		_, _ = idem.Do(s.t.Context(), g, key, nil, func(context.Context, *idem.Attempt) (int, error) { return 0, result })
	}
	require.NoError(s.t, g.Close())
}

// call has a Go program call one key.
func (s *shop) call(key idem.Key, input any) error {
	g, err := idem.Open(filepath.Join(s.dir, "idem.db"))
	require.NoError(s.t, err)
	defer func() { require.NoError(s.t, g.Close()) }()
	_, err = idem.Do(s.t.Context(), g, key, input, func(context.Context, *idem.Attempt) (int, error) { return 0, nil })
	return err
}

func postAnonymously(s *shop) {
	g, err := idem.Open(filepath.Join(s.dir, "idem.db"))
	require.NoError(s.t, err)
	defer func() { require.NoError(s.t, g.Close()) }()
	protect, err := idemhttp.New(g, func(*http.Request) (string, error) { return "shop", nil }, idemhttp.Credentials("Authorization"))
	require.NoError(s.t, err)
	for header, want := range map[string]int{"Authorization": http.StatusOK, "X-Api-Key": http.StatusUnauthorized} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", nil)
		r.Header.Set(idemhttp.HeaderKey, "k")
		r.Header.Set(header, "ada")
		protect(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})).ServeHTTP(w, r)
		require.Equal(s.t, want, w.Code)
	}
}

// rewrite changes the times of all records.
func (s *shop) rewrite(change func(*idem.Record)) {
	store, err := idem.OpenBoltStore(s.t.Context(), filepath.Join(s.dir, "idem.db"), idem.BoltConfig{})
	require.NoError(s.t, err)
	for rec, err := range store.Scan(s.t.Context(), idem.Query{}) {
		require.NoError(s.t, err)
		change(&rec)
		_, err = store.Swap(s.t.Context(), rec.Version, rec)
		require.NoError(s.t, err)
	}
	require.NoError(s.t, store.Close())
}

// proxyFor returns the URL of a proxy in front of a handler.
func (s *shop) proxyFor(h http.HandlerFunc, flags ...string) string {
	service := httptest.NewServer(h)
	s.t.Cleanup(service.Close)
	return s.proxy(service.URL, append(flags, "--scope", "web")...).url
}

// dump runs a batch in the scope of a past period.
func (s *shop) dump(want int, period string, items int, script string) {
	s.t.Helper()
	_, args := s.eachOf(items, script, "--graceful")
	args[slices.Index(args, "--scope")+1] = "dump@" + period
	s.exits(want, args...)
}

func stopLastNight(s *shop) { s.dump(143, "2001-01-01@UTC", 500, `[ $1 != 3 ] || kill $PPID`) }

func giveUp(s *shop) {
	for range 3 {
		s.batch(1, 2, "exit 3", "--give-up-after", "3")
	}
}

// slowBackup leaves a weekly job that has run for ten minutes on another machine, in a scope whose other attempts were quick.
func slowBackup(s *shop) {
	for hour := range 20 {
		s.exits(0, "run", "--key", fmt.Sprintf("poll@2001-01-01T%02d+00:00@UTC", hour), "true")
	}
	s.exits(0, "run", "--key", "backup", "--once-per", "week", "true")
	s.rewrite(func(rec *idem.Record) {
		if strings.HasPrefix(rec.Key.ID, "backup@") {
			runElsewhere(rec, 10*time.Minute)
		}
	})
}

// largeDump leaves the last item of a daily batch running, after 24 quick ones.
func largeDump(attempt int, ran time.Duration) func(*shop) {
	return func(s *shop) {
		s.dump(0, "2999-01-01@UTC", 25, "true")
		s.rewrite(func(rec *idem.Record) {
			if rec.Key.ID == "25" {
				rec.Attempt = attempt
				runElsewhere(rec, ran)
			}
		})
	}
}

// runElsewhere turns a completed record into an attempt that is still running on another machine.
func runElsewhere(rec *idem.Record, ran time.Duration) {
	rec.State, rec.Value, rec.Owner = idem.Processing, nil, "elsewhere"
	rec.StartedAt, rec.LeaseUntil = rec.StartedAt.Add(-ran), rec.ExpiresAt
}

// issueTokens leaves three unused tokens that were issued two days ago, which is long for an attempt.
func issueTokens(s *shop) {
	s.calls(1, 1, nil)
	s.exits(0, "purge", "shop0/0", "--yes")
	for range 3 {
		s.exits(0, "token", "issue", "--scope", "form")
	}
	s.rewrite(func(rec *idem.Record) { rec.StartedAt = rec.StartedAt.AddDate(0, 0, -2) })
}

// reachMaxBytes has a program on a shared file store large results until its calls are rejected.
func reachMaxBytes(s *shop) {
	g, err := idem.OpenShared(filepath.Join(s.dir, "idem.db"), idem.WithBolt(idem.BoltConfig{MaxBytes: 1 << 20}))
	require.NoError(s.t, err)
	for i := range 30 {
		_, err = idem.Do(s.t.Context(), g, idem.Key{Scope: "report", ID: fmt.Sprint(i)}, nil,
			func(context.Context, *idem.Attempt) ([]byte, error) { return make([]byte, 100_000), nil })
	}
	require.ErrorIs(s.t, err, idem.ErrFull)
	require.NoError(s.t, g.Close())
}

func failOnce(s *shop) {
	for job := range 14 {
		for _, code := range []int{1, 0} {
			s.exits(code, "run", "--scope", fmt.Sprint("job", job), "--key", "a", "sh", "-c", `! mkdir "$0"`, fmt.Sprint(job))
		}
	}
}

// lateReplay replays a job when most of its retention has passed.
func lateReplay(flags ...string) func(*shop) {
	return func(s *shop) {
		args := append(append([]string{"run", "--key", "a"}, flags...), "true")
		s.exits(0, args...)
		s.rewrite(func(rec *idem.Record) { rec.UpdatedAt = rec.UpdatedAt.AddDate(-1, 0, 0) })
		s.exits(0, args...)
	}
}

func runningBatch(script string, flags ...string) func(*shop) {
	return func(s *shop) {
		_, args := s.eachOf(50, script, flags...)
		batch := s.start(args...)
		s.t.Cleanup(func() {
			require.NoError(s.t, batch.Process.Signal(syscall.SIGTERM))
			s.openGate()
			batch.end(s.t)
		})
		require.Eventually(s.t, func() bool {
			_, stats, _ := s.run("stats", "--scope", "s")
			return strings.Contains(stats, "about 4")
		}, time.Minute, 20*time.Millisecond)
	}
}

// retryAfter has a service answer the first request of every key with a status, and its client try again.
func retryAfter(status int) func(*shop) {
	return func(s *shop) {
		var requests atomic.Int64
		url := s.proxyFor(func(w http.ResponseWriter, _ *http.Request) {
			if requests.Add(1)%2 == 1 {
				w.Header().Set("Location", "/orders/")
				w.WriteHeader(status)
			}
		})
		for i := range 24 {
			_, err := send(request(s.t, http.MethodPost, url+"/orders", fmt.Sprint("key", i/2), "{}"))
			require.NoError(s.t, err)
		}
		require.EqualValues(s.t, 24, requests.Load())
	}
}

func failingScope(err error) func(*shop) {
	return func(s *shop) {
		s.calls(1, 50, err)
		s.calls(20, 60, nil)
	}
}
