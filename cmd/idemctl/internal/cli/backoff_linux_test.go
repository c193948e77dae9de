package cli_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

const backsOff = "--backoff 1h "

// failingRecord is the part of a record's JSON that a back-off concerns.
type failingRecord struct {
	Version   uint64    `json:"version"`
	ExpiresAt time.Time `json:"expires_at"`
	Failures  struct {
		Count int `json:"count"`
	} `json:"failures"`
}

// again makes the next call follow the last one by the given time, instead of by a tick.
func (m mailer) again(after time.Duration) mailer {
	m.now = m.now.Add(after - tick)
	return m
}

func (m mailer) record(id string) failingRecord {
	return decode[failingRecord](m.t, m.call("", "get", "s/"+id, "-o", "json").out)
}

// soon is a pause that is longer than a call, and much shorter than the first wait.
const soon = 5 * time.Second

func TestEachBacksOff(t *testing.T) {
	m := newMailer(t)
	m.runs("bad a", backsOff+"--retries 1 --retry-delay 0", 1, "bad bad a")
	failed := m.again(soon).record("bad")
	require.Equal(t, 1, failed.Failures.Count, "the retries of a call are one failure")
	require.Regexp(t, "1 completed, 1 skipped, 1 waiting\nThe first waiting item is due in", m.again(soon).runs("bad a b", backsOff, 75, "b").err)
	require.Contains(t, m.again(soon).runs("bad c", backsOff+"--dry-run -o json", 75, "").out, `"waiting":1`)
	m.again(soon).runs("bad c", backsOff+"--fail-fast", 75, "")
	m.again(soon).runs("bad c", backsOff+"--fail-fast -j 2", 75, "")
	m.again(soon).runs("bad c", backsOff+"--limit 2 --max-failures 1", 75, "c")
	require.Equal(t, failed, m.again(soon).record("bad"))
	require.Contains(t, m.again(soon).call("", "ls", "-o", "wide", "s/bad").out, "waits if it has a back-off")

	m.runs("bad", backsOff, 1, "bad")
	require.Contains(t, m.again(soon).runs("bad", backsOff+"--mark-pending", 0, "").err, "1 marked as pending")
	m.again(soon).runs("bad", backsOff, 1, "bad")
	m.again(soon).runs("bad", "", 1, "bad")
	m.runs("bad", backsOff+"--mark-done", 0, "")
	require.Equal(t, 4, m.record("bad").Failures.Count)
}

func TestEachBacksOffUntilItsInputChanges(t *testing.T) {
	const flags = backsOff + "--format csv --key {id} --on-interrupted rerun "
	m := newMailer(t)
	m.runs("id,v 1,bad 2,killed", flags, 76, "bad killed")
	m.again(soon).runs("id,v 1,bad 2,killed", flags, 75, "")
	require.Contains(t, m.again(soon).runs("id,v 1,good 2,killed", flags+"--dry-run", 75, "").err, "1 would run, 1 waiting")
	m.again(soon).runs("id,v 1,good 2,killed", flags, 75, "good")
	m.again(soon).runs("id,v 2,killed", flags+"--mark-pending", 0, "")
	m.again(soon).runs("id,v 1,good 2,killed", flags, 76, "killed")
}

func TestEachBacksOffUntilItsCommandChanges(t *testing.T) {
	for name, c := range map[string]struct{ flags, list, item string }{
		"lines": {"", "a\nb\n", "{}"},
		"rows":  {"--format csv --key {v}", "v\na\nb\n", "{v}"},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMailer(t)
			each := func(flags, exit string, code, runs int) printed {
				t.Helper()
				args := strings.Fields("each --scope s " + backsOff + c.flags + " " + flags)
				p := m.again(soon).call(c.list, append(args, "--", "sh", "-c", `echo "$1" >>"$0"; exit `+exit, m.log, c.item)...)
				require.Equal(t, code, p.code, p.err)
				require.Len(t, m.sent(), runs)
				return p
			}
			each("", "1", 1, 2)
			require.Contains(t, each("--dry-run", "2", 0, 2).err, "2 would run")
			each("", "1", 75, 2)
			each("--limit 1", "2", 1, 3)
			each("--retention 1000d", "2", 1, 4) // it renews the record of the command, and reaches b
			each("--retention 1500d", "2", 75, 4)
			each("--accept-command", "0", 0, 6)
		})
	}
}

func TestRunBacksOff(t *testing.T) {
	m := newMailer(t)
	run := func(after time.Duration, flags, arg string, code, runs int) printed {
		t.Helper()
		args := strings.Fields("run --scope s --key k --result-file " + m.log + ".json " + backsOff + flags)
		p := m.again(after).call("", append(args, "--", "sh", "-c", `echo ran >>"$0"; [ -e "$0.up" ]`, m.log, arg)...)
		require.Equal(t, code, p.code, p.err)
		require.Len(t, m.sent(), runs)
		return p
	}
	run(tick, "--backoff 1ms", "a", 2, 0)
	run(tick, "--retention 1s", "a", 1, 1)
	failed := m.again(soon).record("k")
	require.Contains(t, run(soon, "--retention 1s --wait 1h", "a", 75, 1).err, "s/k is waiting after 1 failure")
	require.Equal(t, failed, m.again(soon).record("k"), "the record outlives its retention, without a write")
	result, err := os.ReadFile(m.log + ".json")
	require.NoError(t, err)
	require.Contains(t, string(result), `"waiting"`)

	run(soon, "--force", "a", 1, 2)
	run(soon, "", "b", 1, 3)
	run(soon, "", "b", 75, 3)
	require.NoError(t, os.WriteFile(m.log+".up", nil, 0o600))
	run(tick, "--retention 1h", "b", 0, 4)
	require.WithinDuration(t, m.now.Add(time.Hour), m.again(soon).record("k").ExpiresAt, 2*tick, "a shorter retention applies")

	require.NoError(t, os.Remove(m.log+".up"))
	run(tick, "--force", "b", 1, 5)
	run(soon, "--mark-done", "b", 0, 5)
}

// Cron calls a job with 200 items every minute.
func TestBackoffInADayLongOutage(t *testing.T) {
	needs.Time(t)
	const items, outage, recovery = 200, 24 * 60, 60 // minutes
	var list strings.Builder
	for i := range items {
		fmt.Fprintln(&list, i)
	}
	m := newMailer(t)
	began, started := m.now, 0
	var p printed
	for minute := range outage + recovery {
		if minute == outage {
			started = len(m.sent())
			require.NoError(t, os.WriteFile(m.log+".up", nil, 0o600))
		}
		m.now = began.Add(time.Duration(minute) * time.Minute)
		p = m.call(list.String(), "each", "-q", "--scope", "s", "--backoff", "1h", "--no-sync", "-j", "4", "--",
			"sh", "-c", `echo "$1" >>"$0"; [ -e "$0.up" ]`, m.log, "{}")
		require.Contains(t, []int{0, 1, 75}, p.code, p.err)
	}
	t.Logf("the outage started %d commands", started)
	require.Less(t, started, 7000)
	require.Zero(t, p.code, p.err)
	require.ElementsMatch(t, strings.Fields(list.String()), m.sent()[started:])
}
