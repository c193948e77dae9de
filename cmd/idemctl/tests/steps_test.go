//go:build unix

package tests

import (
	"cmp"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/cli"
	"github.com/idembolt/idem/cmd/idemctl/internal/stepstest"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// stepsStore is a new file. If it is served, every command goes through a service's socket.
func stepsStore(t *testing.T, served bool) stepstest.Store {
	path := filepath.Join(needs.SocketDir(t), "idem.db")
	return stepstest.Store{DB: path, Run: func(input string, args ...string) (int, string) {
		if served {
			g, err := idem.Open(path, admin.Socket(admin.Config{}))
			require.NoError(t, err)
			defer func() { require.NoError(t, g.Close()) }()
		}
		var out strings.Builder
		code := cli.Run(t.Context(), append(args, "--db", path), strings.NewReader(input), &out, &out, func(string) string { return "" })
		return code, out.String()
	}}
}

// idemctl-cluster runs the same table on PostgreSQL and Redis.
func TestKilledSteps(t *testing.T) {
	t.Parallel()
	for name, served := range map[string]bool{"file": false, "socket": true} {
		t.Run(name, func(t *testing.T) {
			stepstest.Check(t, func(t *testing.T) stepstest.Store { return stepsStore(t, served) })
		})
	}
}

// These jobs leave the key book/1 half-done.
var (
	lostFirst   = stepstest.Job{Lose: "seat"}
	lostSecond  = stepstest.Job{Lose: "charge"}
	failedThird = stepstest.Job{Fail: "ship"}
	lostUndo    = stepstest.Job{Saga: true, Decline: "ship", Lose: "undo charge"}
	failedUndo  = stepstest.Job{Saga: true, Decline: "ship", Fail: "undo seat"}
)

var bookKey = idem.Key{Scope: "book", ID: "1"}

// callJob makes one call of a job, and returns its record.
func callJob(t *testing.T, path string, j stepstest.Job, opts ...idem.Option) idem.Record {
	g, err := idem.Open(path, opts...)
	require.NoError(t, err)
	defer func() { require.NoError(t, g.Close()) }()
	j.Key = cmp.Or(j.Key, bookKey)
	_ = j.Call(t.Context(), g, func(string) {}) // the record shows how it ended
	rec, err := g.Store().Get(t.Context(), j.Key)
	require.NoError(t, err)
	return rec
}

func storedBook(t *testing.T, path string) idem.Record {
	store, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{})
	require.NoError(t, err)
	defer func() { require.NoError(t, store.Close()) }()
	rec, err := store.Get(t.Context(), bookKey)
	require.NoError(t, err)
	return rec
}

func TestAdviceFitsTheSteps(t *testing.T) {
	t.Parallel()
	const (
		forward = `stopped after step "charge"`
		undoing = `stopped while undoing, after step "saga: undo charge"`
		until   = `Nothing continues by itself.* 20\d\d-\S+Z`
	)
	commands := []struct{ command, ifForward, ifUndoing string }{
		{"get book/1", until + `(?s).*repeats the finished steps.*remaining steps never run`, until + `(?s).*compensations never run`},
		{"resolve book/1 --completed --reason r", "remaining steps never run", "compensations never run"},
		{"resolve book/1 --failed no --reason r", "no finished step is undone", "compensations never run"},
		{"resolve book/1 --failed no --reason r -n", "no finished step is undone", "compensations never run"},
		{"resolve book/1 --retry --reason r -n", "(?s)runs the remaining steps.*" + until, "(?s)runs the remaining compensations.*" + until},
		{"resolve --state retryable --completed --reason r -n", "remaining steps never run", "compensations never run"},
		{"resolve --state retryable --failed no --reason r -y", "remaining steps never run", "compensations never run"},
		{"resolve --state retryable --retry --reason r -y", "(?s)runs the remaining steps.*" + until, "(?s)runs the remaining compensations.*" + until},
		{"purge book/1 -n", "repeats the finished steps", "compensations never run, and a retry starts"},
		{"purge --state retryable -y", "repeats the finished steps", "compensations never run, and a retry starts"},
	}
	for _, c := range commands {
		t.Run(c.command, func(t *testing.T) {
			t.Parallel()
			for job, patterns := range map[stepstest.Job][]string{failedThird: {forward, c.ifForward}, failedUndo: {undoing, c.ifUndoing}} {
				s := stepsStore(t, false)
				callJob(t, s.DB, job)
				code, out := s.Run("", strings.Fields(c.command)...)
				require.Zero(t, code, out)
				for _, pattern := range patterns {
					require.Regexp(t, pattern, out)
				}
			}
		})
	}
}

func TestWarningsAboutSteps(t *testing.T) {
	t.Parallel()
	const (
		resolve = "resolve book/1 --reason r "
		record  = resolve + "--completed --step next --value-file - "
	)
	for _, c := range []struct {
		job                stepstest.Job
		before, command    string
		outside, addedTime bool
	}{
		{job: lostFirst, command: "get book/1", outside: true},
		{job: lostSecond, command: "get book/1", outside: true},
		{job: lostUndo, command: "get book/1", outside: true, addedTime: true},
		{job: failedThird, command: "get book/1", outside: true, addedTime: true},
		{job: lostFirst, command: record, outside: true},
		{job: lostSecond, command: record, outside: true},
		{job: lostSecond, command: record + "--retention 7d -n", outside: true, addedTime: true},
		{job: lostSecond, command: resolve + "--retry --step seat --retention 7d -y", addedTime: true},
		{job: lostSecond, command: resolve + "--completed", outside: true},
		{job: lostSecond, command: resolve + "--retry"},
		{job: lostFirst, command: resolve + "--retry --retention 7d"},
		{job: lostSecond, command: resolve + "--retry --retention 7d", addedTime: true},
		{job: lostSecond, command: "resolve --scope book --reason r --retry --retention 7d -y", addedTime: true},
		{job: lostSecond, before: resolve + "--failed no", command: resolve + "--retry", addedTime: true},
		{job: lostSecond, before: resolve + "--completed", command: resolve + "--retry -n", addedTime: true},
		{job: lostSecond, command: "extend book/1 --retention 7d -y", addedTime: true},
		{job: lostSecond, command: "extend book/1 --retention 7d -n", addedTime: true},
	} {
		t.Run(c.command, func(t *testing.T) {
			t.Parallel()
			s := stepsStore(t, false)
			callJob(t, s.DB, c.job)
			if c.before != "" {
				s.Run("", strings.Fields(c.before)...)
			}
			_, out := s.Run("7", strings.Fields(c.command)...)
			require.Equal(t, c.outside, strings.Contains(out, "work outside idem.Step"), out)
			require.Equal(t, c.addedTime, strings.Contains(out, "also applies to the result"), out)
		})
	}
}

func TestDoctorAfterAStepError(t *testing.T) {
	t.Parallel()
	s := stepsStore(t, false)
	callJob(t, s.DB, lostSecond)
	s.Run("7", strings.Fields("resolve book/1 --completed --step typo --value-file - --reason r")...)
	require.Contains(t, callJob(t, s.DB, stepstest.Job{}).Error, "typo")
	_, out := s.Run("", "doctor")
	require.Contains(t, out, "If an error recurs")
	require.NotContains(t, out, "without an operator")
}

func TestStepIsRejected(t *testing.T) {
	t.Parallel()
	const record = "book/1,--completed,--value-file,-,--step,"
	for _, c := range []struct {
		job         stepstest.Job
		before      string // a resolution of the whole key
		args, value string
		code        int
		says        string
	}{
		{job: lostFirst, args: record + "seat", code: 2, says: "(?s)as step 1.*A function without steps would run again.*--yes"},
		{job: lostSecond, args: record + "seat", code: 2, says: "as step 2, which then never runs. Step 1 has the same name"},
		{job: lostSecond, args: "book/1,--retry,--step,seat", code: 2, says: `forgets step 1, "seat", which runs again`},
		{job: lostSecond, args: "book/1,--retry,--step,charge,-y", code: 2, says: `only the last finished step.*"seat"`},
		{job: lostFirst, args: "book/1,--retry,--step,seat,-y", code: 2, says: "no step has finished"},
		{job: lostUndo, args: "book/1,--retry,--step,saga: undo,-y", code: 2, says: "turning point"},
		{job: lostSecond, args: record + "saga: undo", code: 2, says: "turning point"},
		{job: lostUndo, args: record + "charge", code: 2, says: `is named "saga: undo STEP"`},
		{job: lostUndo, args: record + "saga: undo NAME", code: 2, says: "replace NAME"},
		{job: lostSecond, args: record + strings.Repeat("x", 129), code: 2, says: "1 to 128 bytes"},
		{job: lostSecond, args: record + "charge", value: "{", code: 2, says: "(?s)not JSON.*--raw"},
		{job: lostSecond, args: record + "charge,--raw", value: strings.Repeat("x", idem.MaxStepBytes), code: 2, says: "does not fit"},
		{job: lostSecond, args: "book/1,--completed,--step,charge", code: 2, says: "requires the step's result"},
		{job: lostSecond, args: "book/1,--failed,no,--step,charge", code: 2, says: "requires --completed or --retry"},
		{job: lostSecond, args: "--scope,book,--retry,--step,seat,-y", code: 2, says: "give its key"},
		{job: lostSecond, args: record + "charge,-n", says: "(?s)as step 2.*Nothing was resolved"},
		{job: stepstest.Job{}, args: record + "ship,-y", code: 1, says: "it is completed"},
		{job: stepstest.Job{Decline: "ship"}, args: record + "ship,-y", code: 1, says: "it is failed"},
		{job: lostSecond, before: "--completed", args: record + "charge", code: 1, says: "(?s)resolved as completed.*--retry without --step"},
		{job: lostSecond, before: "--failed=no", args: "book/1,--retry,--step,seat,-y", code: 1, says: "resolved as failed"},
	} {
		t.Run(c.says, func(t *testing.T) {
			t.Parallel()
			s := stepsStore(t, false)
			callJob(t, s.DB, c.job)
			if c.before != "" {
				s.Run("", "resolve", "book/1", c.before, "--reason", "r")
			}
			before := storedBook(t, s.DB)
			code, out := s.Run(cmp.Or(c.value, "7"), append([]string{"resolve", "--reason", "r"}, strings.Split(c.args, ",")...)...)
			require.Equal(t, c.code, code, out)
			require.Regexp(t, c.says, out)
			require.Equal(t, before.Version, storedBook(t, s.DB).Version)
		})
	}
}

func TestStepOfARunningKeyOrACommand(t *testing.T) {
	t.Parallel()
	path := filepath.Join(needs.SocketDir(t), "idem.db")
	recordStep := func(key string) (int, string) {
		var out strings.Builder
		args := []string{"resolve", key, "--completed", "--step", "s", "--value-file", "-", "--reason", "r", "-y", "--db", path}
		code := cli.Run(t.Context(), args, strings.NewReader("7"), &out, &out, func(string) string { return "" })
		return code, out.String()
	}
	s := &shop{t: t, dir: filepath.Dir(path)}
	s.run("run", "--key", "a", "sh", "-c", "kill -9 $$")
	code, out := recordStep("run/a")
	require.Equal(t, 2, code)
	require.Contains(t, out, `kind "run" has no steps`)

	g, err := idem.Open(path, admin.Socket(admin.Config{}))
	require.NoError(t, err)
	defer func() { require.NoError(t, g.Close()) }()
	require.NoError(t, stepstest.Job{Key: bookKey}.Call(t.Context(), g, func(string) {
		code, out := recordStep("book/1")
		require.Equal(t, 1, code)
		require.Contains(t, out, "is not interrupted")
	}))
}

func TestStepValueAsSaved(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ value, flag, stored string }{
		{"\ufeff7\r\n", "-y", "7\r\n"},
		{"\xff\xfe7\x00", "-y", "7"},
		{"\ufeffbytes", "--raw", "\ufeffbytes"},
	} {
		s := stepsStore(t, false)
		callJob(t, s.DB, lostSecond)
		code, out := s.Run(c.value, "resolve", "book/1", "--completed", "--step", "charge", "--value-file", "-", "--reason", "r", c.flag)
		require.Zero(t, code, out)
		require.Equal(t, idem.StepResult{Name: "charge", Value: []byte(c.stored)}, storedBook(t, s.DB).Steps[1])
	}
}

func TestRetryChangesTheExpiryOnlyOnRequest(t *testing.T) {
	t.Parallel()
	for _, command := range []string{
		"book/1 --retry", "--scope book --retry", "book/1 --retry --step seat", "book/1 --completed --step charge --value-file -",
	} {
		for retention, lasts := range map[string]time.Duration{"": time.Hour, "--retention=1m": time.Hour, "--retention=30d": 720 * time.Hour} {
			t.Run(command+" "+retention, func(t *testing.T) {
				t.Parallel()
				s := stepsStore(t, false)
				before := callJob(t, s.DB, lostSecond)
				code, out := s.Run("7", strings.Fields("resolve -y --reason r "+command+" "+retention)...)
				require.Zero(t, code, out)
				after := storedBook(t, s.DB)
				if after.Resume {
					require.Contains(t, out, after.ExpiresAt.UTC().Format("2006-01-"))
				}
				if lasts == time.Hour {
					require.Equal(t, before.ExpiresAt, after.ExpiresAt)
					require.Equal(t, before.OrdinaryExpiry(), after.OrdinaryExpiry())
					require.Equal(t, before.Floor.Retention, after.Floor.Retention)
					return
				}
				require.WithinDuration(t, after.UpdatedAt.Add(lasts), after.OrdinaryExpiry(), time.Millisecond)
			})
		}
	}
}
