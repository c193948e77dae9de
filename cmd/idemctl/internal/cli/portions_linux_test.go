package cli_test

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// sends calls each, whose command prints and logs its item. One named bad* then fails until the log
// has a companion named .up, and one named killed* is killed. It returns the items that ran.
func (m mailer) sends(list, flags string, code int) (ran string, p printed) {
	m.t.Helper()
	const script = `echo "$1" | tee -a "$0"; [ -e "$0.up" ] || case $1 in bad*) exit 1;; killed*) exit 137;; esac`
	file, text := "-", strings.ReplaceAll(list, " ", "\n")+"\n"
	if !m.piped {
		file = m.log + ".list"
		require.NoError(m.t, os.WriteFile(file, []byte(text), 0o600))
	}
	item := "{}"
	if strings.Contains(flags, "csv") {
		item = "{v}"
	}
	before := len(m.sent())
	args := append([]string{"each", "--scope", "s", "--file", file}, strings.Fields(flags)...)
	p = m.call(text, append(args, "--", "sh", "-c", script, m.log, item)...)
	require.Equal(m.t, code, p.code, p.err)
	return strings.Join(m.sent()[before:], " "), p
}

// runs is sends for a call that must run exactly the given items, in that order.
func (m mailer) runs(list, flags string, code int, want string) printed {
	m.t.Helper()
	ran, p := m.sends(list, flags, code)
	require.Equal(m.t, want, ran, p.err)
	return p
}

func TestLimitStartsRepeatedFailuresLast(t *testing.T) {
	forFileAndPipe(t, "failed", func(t *testing.T, m mailer) {
		const list = "bad1 bad2 bad1 bad3 a b c"
		m.runs(list, "--limit 2", 1, "bad1 bad2")
		m.runs(list, "--limit 3", 1, "bad1 bad2 bad3")
		m.runs(list, "--limit 2", 1, "bad3 a")
		require.Contains(t, m.runs(list, "--limit 1", 0, "b").err, "1 not started, 3 more unfinished")
		require.Regexp(t, `\A.* c\n.* bad1\n\z`, m.runs(list, "--limit 2 --dry-run", 0, "").out)
		require.Equal(t, "bad1\nc\n", m.runs(list, "--limit 2 --keep-order", 1, "c bad1").out)
		require.Contains(t, m.runs(list, "--limit 2", 1, "bad2 bad3").err, "stopped at --limit")
		require.NotContains(t, m.runs(list, "--limit 3", 1, "bad1 bad2 bad3").err, "stopped")
		m.runs(list+" d", "--limit 2 --fail-fast", 1, "bad1")
		m.runs(list+" d", "", 1, "bad1 bad2 bad3 d")
		m.runs("b", "--mark-pending", 0, "")
		m.runs(list, "--limit 1", 0, "b")
		m.runs("bad4", "--mark-done", 0, "")
		m.runs("bad4", "--mark-pending", 0, "")
		m.runs("bad4 e", "--limit 1", 1, "bad4")
		m.runs("bad4 e", "--limit 1", 1, "bad4")
		m.runs("bad4 e", "--limit 1", 0, "e")
	})
	forFileAndPipe(t, "failed once", func(t *testing.T, m mailer) {
		m.runs("bad", "--limit 2 --retries 1 --retry-delay 0", 1, "bad bad")
		require.NoError(t, os.WriteFile(m.log+".up", nil, 0o600))
		m.runs("bad a b", "--limit 2", 0, "bad a")
	})
	forFileAndPipe(t, "interrupted", func(_ *testing.T, m mailer) {
		const flags = "--limit 1 --on-interrupted rerun"
		m.runs("killed a", flags, 76, "killed")
		m.runs("killed a", flags, 76, "killed")
		m.runs("killed a", flags, 0, "a")
		m.runs("killed a", flags, 76, "killed")
	})
}

func TestCountsAfterARepair(t *testing.T) {
	m := newMailer(t)
	notStarted := func(want string) {
		t.Helper()
		require.Contains(t, m.call("", "stats", "--scope", "s", "-o", "json").out, `"not_started":`+want)
		require.Contains(t, m.call("", "stats", "-o", "json").out, `"not_started":`+want)
	}
	repair := func(line string) {
		t.Helper()
		p := m.call("", strings.Fields(line)...)
		require.Zero(t, p.code, p.err)
	}
	const list = "a a killed1 killed2 killed3 bad later last"
	m.runs("earlier other", "", 0, "earlier other")
	m.runs(list, "--limit 5", 76, "a killed1 killed2 killed3 bad")
	notStarted("2")
	repair("resolve s/killed1 --completed --reason checked")
	repair("purge s/earlier --yes")
	notStarted("2")
	repair("resolve s/killed2 --retry --reason checked")
	notStarted("3")
	m.runs(list, "--limit 0", 0, "")
	repair("resolve s/killed3 --retry --reason checked")
	repair("purge s/bad --yes")
	notStarted("5")
	m.runs("killed3", "--mark-done", 0, "")
	notStarted("4")
	require.NoError(t, os.WriteFile(m.log+".up", nil, 0o600))
	m.runs(list, "", 0, "killed2 bad later last")
	notStarted("0")
}
