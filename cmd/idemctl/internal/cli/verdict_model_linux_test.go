package cli_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/torture"
)

const (
	modelLease   = 4 * time.Minute
	defaultGrace = 15 * time.Minute
)

// ending is how the work of a call ends, if it runs.
type ending string

const (
	succeeds  ending = "succeeds"
	fails     ending = "fails for good"
	releases  ending = "fails for now"
	uncertain ending = "has an unknown outcome"
	killed    ending = "is killed"
)

// modelKey is a key, the policy of all its calls, and what the model knows about its record.
type modelKey struct {
	idem.Key
	retention time.Duration
	recovery  idem.RecoveryKind
	steps     bool

	next      idem.Action // until ends; Run if there is no record
	ends      time.Time
	leaseEnds time.Time // of a killed attempt whose process, this one, still exists
	viaOpen   bool      // how it was last claimed
}

// interrupted returns the verdict on an attempt without an outcome.
func (k *modelKey) interrupted() idem.Action {
	switch {
	case k.recovery == idem.RecoveryRerun && k.steps:
		return idem.ActionContinue
	case k.recovery == idem.RecoveryRerun:
		return idem.ActionRerun
	case k.recovery == idem.RecoveryReconcile:
		return idem.ActionReconcile
	}
	return idem.ActionReject
}

// downtime is a time without a service, in a file that has had one. The current one has no end.
type downtime struct{ from, to time.Time }

type verdictModel struct {
	*machine
	random  *rand.Rand
	grace   time.Duration // as configured
	library []*modelKey
	jobs    []*modelKey
	reached map[string]int

	guard     *idem.Guard // nil while the file is at rest
	holds     bool        // guard is from Open
	socket    bool
	started   time.Time // when guard was opened
	served    bool
	downtimes []downtime
}

// TestVerdictsAgainstCalls asks idemctl what the next call of a key does, and makes that call, in random histories of a file. The
// answer must agree with the call, and with a model of retentions and grace periods that shares no code with the product.
func TestVerdictsAgainstCalls(t *testing.T) {
	needs.Time(t)
	reached := make(map[string]int)
	torture.Rounds(t, torture.Size(20, 8), func(t *testing.T, random *rand.Rand) {
		m := newVerdictModel(t, random, reached)
		for range 30 {
			m.era()
		}
	})
	if t.Failed() || os.Getenv("IDEM_TORTURE")+os.Getenv("IDEM_TORTURE_SEED") != "" || reached["rounds"] < 4 {
		return // other seeds, or fewer, reach other cases
	}
	for _, want := range []string{
		"Open run", "Open replay", "Open fail", "Open wait", "Open rerun", "Open continue", "Open reconcile", "Open reject",
		"OpenShared run", "OpenShared replay", "OpenShared wait", "OpenShared reject",
		"run run", "run replay", "run fail", "run reject", "each run", "each replay", "each fail", "each reject",
		"grace in the file", "grace in the held file", "grace through the API", "grace through the socket", "grace before the first commit",
		"grace for Open", "grace for OpenShared", "expired without a service", "expired in downtime", "resolve", "purge", "purge in grace",
	} {
		require.Positive(t, reached[want], "no history reaches %q: %v", want, reached)
	}
}

func pick[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

func newVerdictModel(t *testing.T, random *rand.Rand, reached map[string]int) *verdictModel {
	m := &verdictModel{machine: newMachine(t), random: random, reached: reached, grace: pick(random, 0, 0, 0, 25*time.Minute, 5*time.Minute, -1)}
	key := func(scope, id string, recovery idem.RecoveryKind, steps bool) *modelKey {
		retention := pick[time.Duration](random, 1, 3, 9)*tick + 3*time.Minute
		return &modelKey{Key: idem.Key{Scope: scope, ID: id}, retention: retention, recovery: recovery, steps: steps, next: idem.ActionRun}
	}
	m.library = []*modelKey{
		key("lib", "closed", idem.RecoveryFailClosed, false), key("lib", "closed-steps", idem.RecoveryFailClosed, true),
		key("lib", "rerun", idem.RecoveryRerun, false), key("lib", "rerun-steps", idem.RecoveryRerun, true),
		key("lib", "reconcile", idem.RecoveryReconcile, false),
	}
	for _, scope := range []string{"run", "each"} {
		m.jobs = append(m.jobs, key(scope, "closed", idem.RecoveryFailClosed, false), key(scope, "rerun", idem.RecoveryRerun, false))
	}
	reached["rounds"]++
	m.log("Grace is %s", m.grace)
	m.virtually(func() { require.NoError(m.t, m.open(idem.OpenShared, m.grace).Close()) })
	return m
}

func (m *verdictModel) log(format string, args ...any) {
	m.t.Helper()
	m.t.Logf("%s %s", m.now.Format("02 15:04"), fmt.Sprintf(format, args...))
}

// era is the life of one program, and the time until the next starts.
func (m *verdictModel) era() {
	switch m.random.IntN(8) {
	case 0:
		m.really(func() { m.runJobs(false) })
	case 1:
		m.really(func() { m.runJobs(true) })
	case 2, 3:
		m.virtually(func() { m.runProgram(false) })
	default:
		m.virtually(func() { m.runProgram(true) })
	}
	m.now = m.now.Add(pick[time.Duration](m.random, 0, 0, 1, 1, 2, 4, 12) * tick)
	if m.random.IntN(4) == 0 {
		m.log("reboot")
		m.reboot()
	}
	m.virtually(func() {
		m.ask(pick(m.random, m.library...))
		m.operate()
	})
}

func (m *verdictModel) start(holds bool, opts ...idem.Option) {
	how := idem.OpenShared
	if holds {
		how = idem.Open
		m.served = m.served || m.grace > 0
		if n := len(m.downtimes); n > 0 {
			m.downtimes[n-1].to = m.now
		}
	}
	m.log("start: holds the file %t, socket %t", holds, len(opts) > 0)
	m.guard, m.holds, m.socket, m.started = m.open(how, m.grace, opts...), holds, len(opts) > 0, m.now
}

func (m *verdictModel) stop() {
	m.log("stop")
	require.NoError(m.t, m.guard.Close())
	if m.holds && m.served {
		m.downtimes = append(m.downtimes, downtime{from: m.now})
	}
	m.guard, m.holds, m.socket = nil, false, false
}

// runProgram runs a program that uses the library.
func (m *verdictModel) runProgram(holds bool) {
	m.start(holds)
	defer m.stop()
	for _, k := range m.library {
		if s := m.ask(k); holds && !s.GraceUntil.IsZero() {
			m.reached["grace before the first commit"]++
		}
	}
	stays := m.random.IntN(2) == 0
	for range m.random.IntN(8) {
		switch n := m.random.IntN(8); {
		case n < 2 && stays:
			m.sleep(pick[time.Duration](m.random, 1, 1, 2, 4) * tick)
			m.served = m.served || holds && m.grace == 0
			m.log("waited")
		case n == 2:
			m.operate()
		case n == 3:
			m.ask(pick(m.random, m.jobs...))
		default:
			if m.call(pick(m.random, m.library...), pick(m.random, succeeds, succeeds, fails, releases, uncertain, uncertain, killed)) {
				return
			}
		}
	}
	if m.random.IntN(3) == 0 {
		m.log("killed")
		m.pullPlug()
	}
}

// runJobs runs idemctl run and each, on the file or through the socket of a service.
func (m *verdictModel) runJobs(service bool) {
	if service {
		m.start(true, admin.Socket(admin.Config{}))
		defer m.stop()
		for range 2 {
			m.call(pick(m.random, m.library...), pick(m.random, succeeds, fails, uncertain))
		}
	}
	for range 5 {
		m.job(pick(m.random, m.jobs...), pick(m.random, succeeds, succeeds, fails, releases, killed))
	}
	m.operate()
}

// api returns the guard through whose admin API a command must write, or nil if it finds its own way.
func (m *verdictModel) api() *idem.Guard {
	if m.holds && !m.socket {
		return m.guard
	}
	return nil
}

// ask returns the verdict of get or ls on a key, after comparing it with the model.
func (m *verdictModel) ask(k *modelKey) shown {
	api, route := pick(m.random, nil, m.api()), "in the file"
	switch {
	case api != nil:
		route = "through the API"
	case m.socket:
		route = "through the socket"
	case m.holds:
		route = "in the held file"
	}
	var s shown
	command := pick(m.random, "get", "ls")
	if command == "ls" {
		s = m.listed(api)[k.String()]
	} else if p := m.idemctl(api, "", "get", k.String(), "-o", "json"); p.code != app.ExitNotFound {
		require.Zero(m.t, p.code, p.err)
		s = decode[shown](m.t, p.out)
	}
	m.log("%s %s %s: %+v", command, k, route, s)
	if s.NextCall == "" || s.NextCall == idem.ActionRerun && k.next == idem.ActionRun { // a released key may keep a record of the reason
		s = shown{NextCall: idem.ActionRun}
	}
	if !s.GraceUntil.IsZero() {
		m.reached["grace "+route]++
	}
	m.check(k, s)
	return s
}

// check compares a verdict with the model.
func (m *verdictModel) check(k *modelKey, s shown) {
	inGrace, grace := !s.GraceUntil.IsZero(), cmp.Or(m.grace, defaultGrace)
	var inDowntime, owed bool
	for _, down := range m.downtimes {
		if k.ends.After(down.from) && (down.to.IsZero() || k.ends.Before(down.to)) {
			inDowntime, owed = true, k.viaOpen && (down.to.IsZero() || m.now.Before(down.to.Add(grace)))
		}
	}
	switch {
	case k.next == idem.ActionRun:
		require.Equal(m.t, idem.ActionRun, s.NextCall, "%s has no record", k)
	case m.now.Before(k.leaseEnds):
		require.Equal(m.t, idem.ActionWait, s.NextCall, "the lease of %s runs", k)
	case m.now.Before(k.ends):
		require.Equal(m.t, k.next, s.NextCall, "the retention of %s ends at %s", k, k.ends)
		require.False(m.t, inGrace, "%s is in a grace period before its expiry", k)
	case inGrace: // it may exceed what is owed: a file knows only when its service last committed
		require.Equal(m.t, k.next, s.NextCall, "%s is in its grace period", k)
		require.True(m.t, m.served, "%s has a grace period in a file without a service", k)
		require.True(m.t, k.viaOpen, "%s has a grace period, but was not claimed through Open", k)
		latest := m.now
		if m.holds {
			latest = m.started
			require.True(m.t, k.ends.Before(m.started), "%s has a grace period, but expired while the service was up", k)
		}
		require.WithinRange(m.t, s.GraceUntil, m.now, latest.Add(grace+time.Minute), "the grace period of %s", k)
	default:
		require.Equal(m.t, idem.ActionRun, s.NextCall, "%s expired at %s and shows no grace period", k, k.ends)
		require.False(m.t, owed, "%s expired at %s, while the service was down, but has no grace period", k, k.ends)
		if k.viaOpen && !m.served {
			m.reached["expired without a service"]++
		} else if !k.viaOpen && inDowntime {
			m.reached["expired in downtime"]++
		}
	}
}

// agree compares a verdict with what a call did. The work cannot tell a rerun from a run.
func (m *verdictModel) agree(k *modelKey, caller string, said, did idem.Action) {
	m.log("%s %s: %s", caller, k, did)
	m.reached[caller+" "+string(said)]++
	if said == idem.ActionRerun {
		said = idem.ActionRun
	}
	require.Equal(m.t, said, did, "idemctl and %s disagree about %s", caller, k)
}

// ran notes the end of an attempt.
func (m *verdictModel) ran(k *modelKey, end ending, viaOpen bool) {
	m.log("%s %s", k, end)
	k.ends, k.leaseEnds, k.viaOpen = m.now.Add(k.retention), time.Time{}, viaOpen
	switch {
	case end == succeeds:
		k.next = idem.ActionReplay
	case end == fails:
		k.next = idem.ActionFail
	case end == releases && k.steps:
		k.next = idem.ActionContinue
	case end == releases:
		k.next = idem.ActionRun
	default:
		k.next = k.interrupted()
	}
	if k.next == idem.ActionContinue || k.next == idem.ActionReconcile || k.next == idem.ActionReject {
		k.ends = m.now.Add(90 * fullDay) // no history lasts that long
	}
}

// call asks about a key and calls it through the guard. It reports whether the program was killed.
func (m *verdictModel) call(k *modelKey, end ending) (died bool) {
	caller, s := "Open", m.ask(k)
	if !m.holds {
		caller = "OpenShared"
	}
	if !s.GraceUntil.IsZero() {
		if m.reached["grace for "+caller]++; !m.holds {
			s.NextCall = idem.ActionRun // the one permitted difference
		}
	}
	var asked, ran, stepped bool
	policy, wasDone := idem.Policy{Retention: k.retention, Lease: modelLease}, m.random.IntN(2) == 0
	switch k.recovery {
	case idem.RecoveryRerun:
		policy.OnInterrupted = idem.Rerun()
	case idem.RecoveryReconcile:
		policy.OnInterrupted = idem.Reconcile(func(context.Context, idem.Record) (idem.Verdict, error) {
			if asked = true; wasDone {
				return idem.Done(1), nil
			}
			return idem.NotDone(), nil
		})
	}
	do := func(fn func(context.Context, *idem.Attempt) (int, error)) error {
		_, err := idem.Do(m.t.Context(), m.guard, k.Key, "input", fn, idem.WithPolicy(policy), idem.WithWait(0))
		return err
	}
	predict := func() idem.Action {
		action, _, err := m.guard.Predict(m.t.Context(), k.Key, "input", idem.WithPolicy(policy))
		require.NoError(m.t, err)
		return action
	}
	failure, predicted := errors.New("declined"), predict()
	err := do(func(ctx context.Context, a *idem.Attempt) (int, error) {
		if ran = true; k.steps {
			_, err := idem.Step(ctx, a, "first", func(context.Context) (int, error) { stepped = true; return 1, nil })
			require.NoError(m.t, err)
		}
		if m.random.IntN(4) == 0 {
			running := *k
			running.next, running.leaseEnds = idem.ActionWait, m.now.Add(modelLease)
			said := m.ask(&running).NextCall
			require.Equal(m.t, said, predict())
			m.agree(k, caller, said, m.answer(do(func(context.Context, *idem.Attempt) (int, error) { return 0, errors.New("ran twice") })))
		}
		if died = end == killed; died {
			m.pullPlug()
		}
		return 1, map[ending]error{fails: idem.Permanent(failure), releases: failure, uncertain: idem.Unknown(failure)}[end]
	})
	did := idem.ActionRun
	switch {
	case asked:
		did = idem.ActionReconcile
		require.Equal(m.t, !wasDone, ran)
	case !ran:
		did = m.answer(err)
	case k.steps && !stepped:
		did = idem.ActionContinue
	}
	m.agree(k, caller, s.NextCall, did)
	m.agree(k, "Predict", predicted, did)
	if ran {
		require.Equal(m.t, end == succeeds || died, err == nil, "%v", err)
		m.ran(k, end, m.holds)
	} else if asked {
		require.NoError(m.t, err)
		m.ran(k, succeeds, k.viaOpen)
	}
	if died && !m.holds {
		k.leaseEnds = m.now.Add(modelLease)
	}
	return died
}

// answer names the result of a call that ran nothing.
func (m *verdictModel) answer(err error) idem.Action {
	var failed *idem.FailedError
	switch {
	case errors.Is(err, idem.ErrInProgress):
		return idem.ActionWait
	case errors.Is(err, idem.ErrInterrupted):
		return idem.ActionReject
	case errors.As(err, &failed):
		return idem.ActionFail
	}
	require.NoError(m.t, err)
	return idem.ActionReplay
}

// job asks about a key and calls it with the command that its scope names.
func (m *verdictModel) job(k *modelKey, end ending) {
	said := m.ask(k).NextCall
	plan, trace := filepath.Join(m.root, "plan"), filepath.Join(m.root, "ran")
	script := map[ending]string{succeeds: "exit 0", fails: "exit 1", releases: "exit 9", killed: "kill -KILL $$"}[end]
	require.NoError(m.t, os.WriteFile(plan, []byte(script), 0o600))
	flags := []string{k.Scope, "--scope", k.Scope, "--retention", k.retention.String(), "--on-failure", "replay", "--retry-codes", "9"}
	if k.recovery == idem.RecoveryRerun {
		flags = append(flags, "--on-interrupted", "rerun")
	}
	invoke := func(stdin string, more ...string) (p printed, ran bool) {
		p = m.idemctl(nil, stdin, append(append(flags, more...), "--", "sh", "-c", `: >"$0"; . "$1"`, trace, plan)...)
		return p, os.Remove(trace) == nil
	}
	var p printed
	var ran bool
	if k.Scope == "run" {
		p, ran = invoke("", "--key", k.ID)
	} else {
		p, ran = invoke(k.ID, "--dry-run")
		require.False(m.t, ran)
		require.Equal(m.t, said == idem.ActionRun || said == idem.ActionRerun, p.out != "", "each --dry-run disagrees with %q: %+v", said, p)
		p, ran = invoke(k.ID)
	}
	did := idem.ActionRun
	if !ran {
		did = map[int]idem.Action{0: idem.ActionReplay, 1: idem.ActionFail, 75: idem.ActionWait, 76: idem.ActionReject}[p.code]
		require.NotEmpty(m.t, did, "%+v", p)
	}
	if m.agree(k, k.Scope, said, did); ran {
		require.Equal(m.t, end == succeeds, p.code == 0, "%+v", p)
		m.ran(k, end, false)
	}
}

// operate resolves or purges a key that is shown, or purges what has expired.
func (m *verdictModel) operate() {
	write := func(args ...string) {
		m.log("%q", args)
		p := m.idemctl(m.api(), "", append(args, "--yes")...)
		require.Zero(m.t, p.code, p.err)
	}
	k := pick(m.random, pick(m.random, m.library, m.library, m.jobs)...)
	s, suffix := m.ask(k), ""
	if !s.GraceUntil.IsZero() {
		suffix = " in grace"
	}
	switch n := m.random.IntN(4); {
	case s.NextCall == idem.ActionRun || s.NextCall == idem.ActionWait || n == 0:
		write("purge", "--expired")
		require.Equal(m.t, s.NextCall, m.ask(k).NextCall, "purge --expired has changed the verdict on %s", k)
		return
	case (s.NextCall.Retries() || s.NextCall.Interrupted()) && n > 1:
		m.reached["resolve"+suffix]++
		resolve := []string{"resolve", k.String(), "--reason", "checked"}
		if !k.steps && m.random.IntN(3) == 0 {
			write(append(resolve, "--retry")...)
			k.next = idem.ActionRun
			break
		}
		resolve = append(resolve, "--retention", k.retention.String())
		end := pick(m.random, succeeds, fails)
		if value := filepath.Join(m.root, "value"); end == succeeds {
			require.NoError(m.t, os.WriteFile(value, []byte("1"), 0o600))
			write(append(resolve, "--completed", "--value-file", value)...)
		} else {
			write(append(resolve, "--failed", "declined")...)
		}
		m.ran(k, end, k.viaOpen)
		if s.GraceUntil.After(k.ends) { // a resolution never shortens the life of a record
			k.ends = s.GraceUntil
		}
	case n == 1:
		m.reached["purge"+suffix]++
		write("purge", k.String())
		k.next = idem.ActionRun
	}
	m.ask(k)
}
