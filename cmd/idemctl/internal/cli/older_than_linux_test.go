package cli_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func (m mailer) olderThan(age string) []string {
	p := m.call("", "purge", "--dry-run", "--older-than", age, "-o", "name")
	require.Zero(m.t, p.code, p.err)
	return strings.Fields(p.out)
}

func TestOlderThanSparesWhatAJobKeepsListed(t *testing.T) {
	for name, c := range map[string]struct {
		list, flags string // of the calls after the first, which lists a and b
		days        int    // between them
		age         string
		want        []string
	}{
		"listed, but not yet renewed": {"a b", "", 10, "7d", nil},
		"no longer listed":            {"a", "", 50, "30d", []string{"s/b"}},
		"a dry run":                   {"a b", "--dry-run", 10, "7d", []string{"s/a", "s/b"}},
		"a chosen retention":          {"a", "--keep-listed" + month, 6, "3d", []string{"s/b"}},
		"not reached":                 {"killed a b", "--fail-fast", 10, "7d", nil},
		"a rejected call":             {"a b", "--key {nothing}", 10, "7d", nil},
		"counted from the run":        {"a b", "--retention 90d", 10, "7d", nil},
		"any may have been listed":    {"a", "--retention 90d", 10, "7d", nil},
	} {
		forFileAndPipe(t, name, func(t *testing.T, m mailer) {
			t.Helper()
			first := ""
			if strings.Contains(c.flags, "--retention") {
				first = c.flags
			}
			require.Zero(t, m.each("a b", first).code)
			for range 3 {
				m.now = m.now.AddDate(0, 0, c.days)
				m.each(c.list, c.flags)
			}
			require.ElementsMatch(t, c.want, m.olderThan(c.age))
		})
	}
}

func TestOlderThanSelectsWhatNoJobListsAgain(t *testing.T) {
	for _, flags := range []string{"", "--retention 30d"} {
		m := newMailer(t)
		m.each("a", flags)
		m.now = m.now.Add(2 * fullDay)
		m.each("b", flags)
		require.Equal(t, []string{"s/a"}, m.olderThan("1d"), "the second list had only a new item")
		m.each("a b", flags+" --limit 0")
		require.Equal(t, []string{"s/a"}, m.olderThan("1d"), "the call only counted")
		m.each("a b", flags)
		require.Empty(t, m.olderThan("1d"))
		m.now = m.now.Add(2 * fullDay)
		require.Equal(t, []string{"s/a", "s/b"}, m.olderThan("1d"), "the job has stopped")
	}
}

func TestOlderThanSparesWhatRunReplays(t *testing.T) {
	m := newMailer(t)
	m.call("", "run", "--key", "kept", "--", "true")
	m.call("", "run", "--key", "unused", "--", "true")
	m.now = m.now.Add(2 * fullDay)
	m.call("", "run", "--key", "kept", "--", "true")
	require.Equal(t, []string{"run/unused"}, m.olderThan("1d"))
}

func TestOlderThanCountsFromTheLastRejection(t *testing.T) {
	m := newMailer(t)
	m.call("", "run", "--key", "k", "--", "true")
	m.now = m.now.Add(2 * fullDay)
	require.Equal(t, 125, m.call("", "run", "--key", "k", "--", "true", "again").code)
	require.Empty(t, m.olderThan("1d"))
	m.now = m.now.Add(2 * fullDay)
	require.Equal(t, []string{"run/k"}, m.olderThan("1d"))
}
