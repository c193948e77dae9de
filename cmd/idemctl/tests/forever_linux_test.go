package tests

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/expiry"
)

func TestCommandsShowAndKeepDataThatNeverExpires(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	dataExpiringIn(1, 24*time.Hour)(s)
	s.rewrite(func(rec *idem.Record) { rec.ExpiresAt = expiry.Forever })
	date := expiry.Forever.Format(time.RFC3339)
	show := func() {
		for command, want := range map[string]string{
			"ls --time relative":           `users/1\t.*\tnever`,
			"ls":                           `users/1\t.*\t` + date,
			"ls -o jsonl":                  `"expires_at":"` + date,
			"get users/1 --time relative":  `Expires\tnever`,
			"get orders/1 --time relative": `Expires\tnever`,
			"doctor --strict":              "Nothing needs attention",
			"report --full --html -":       "Lifetimes",
			"stats -o json":                `"records"`,
		} {
			code, out, notes := s.run(strings.Fields(command)...)
			require.Zero(t, code, "%s: %s", command, out+notes)
			require.Regexp(t, want, out, command)
			require.NotContains(t, out, "When records expire", command)
		}
	}
	show()
	s.withStore(func(idem.Store) { show() })

	before := s.recordsByKey()
	s.exits(0, "extend", "--kind", "table,fsm", "--retention", "30d", "--yes")
	s.exits(0, "purge", "--expired", "--yes")
	s.exits(0, "compact")
	s.exits(0, "check")
	s.exits(0, "export", "--with-secret", "saved")
	require.NoError(t, os.Remove(filepath.Join(s.dir, "idem.db")))
	s.exits(0, "import", "saved")
	after := s.recordsByKey()
	require.Len(t, after, len(before))
	for key, rec := range after {
		require.Equal(t, expiry.Forever, rec.ExpiresAt, key)
	}
}
