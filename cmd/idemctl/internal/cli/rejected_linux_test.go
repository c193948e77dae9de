package cli_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRejectedEachRenewsItsScope(t *testing.T) {
	for name, c := range map[string]struct{ args, list, problem string }{
		"misplaced flag": {"-- true {} --dry-run", "a\n", "is part of the command"},
		"script":         {"-- sh -c :>{}.gz sh {}", "a\n", "not replaced in the script"},
		"missing list":   {"--file missing -- true", "", "--file"},
		"changed key":    {"--accept-command --format csv --key x{id} -- true {id}", "id\na\n", "derived differently"},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMailer(t)
			require.Zero(t, m.each("a", "").code)
			for range 4 {
				m.now = m.now.Add(300 * fullDay)
				p := m.call(c.list, strings.Fields("each --scope s "+c.args)...)
				require.NotZero(t, p.code)
				require.Contains(t, p.err, c.problem)
			}
			require.Zero(t, m.each("a", "").code)
			require.Equal(t, []string{"a"}, m.sent())
		})
	}
}

func TestDoubtfulListRenewsItsScope(t *testing.T) {
	for name, c := range map[string]struct{ healthy, doubtful, flags string }{
		"value":       {"a", "#N/A", ""},
		"cleaned key": {"a", "a\u200b", ""},
		"table":       {"v a", "v Total", "--format csv --key {v}"},
	} {
		forFileAndPipe(t, name, func(t *testing.T, m mailer) {
			require.Zero(t, m.each(c.healthy, c.flags).code)
			for range 4 {
				m.now = m.now.Add(300 * fullDay)
				require.Contains(t, m.each(c.doubtful, c.flags).err, "--as-is")
			}
			require.Zero(t, m.each(c.healthy, c.flags).code)
			require.Equal(t, []string{"a"}, m.sent())
		})
	}
}
