package cli_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine"
)

func TestUnresolvedExpiryIsShownBeforeItsRemoval(t *testing.T) {
	m := newMachine(t)
	m.virtually(func() {
		g := m.open(idem.Open, 0)
		call := func(id string, retention time.Duration, failure error) {
			_, err := idem.Do(m.t.Context(), g, idem.Key{Scope: "pay", ID: id}, nil,
				func(context.Context, *idem.Attempt) (int, error) { return 1, failure }, idem.WithRetention(retention))
			require.ErrorIs(m.t, err, failure)
		}
		flush := func() { require.NoError(m.t, g.Store().(*idem.BoltStore).Transfer().(*engine.DB).Flush(m.t.Context())) }
		for i := range 200 {
			call(fmt.Sprint("before-", i), 100*time.Hour, nil)
		}
		flush()
		for i := range 50 {
			call(fmt.Sprint("same-run-", i), 100*time.Hour, nil)
		}
		call("lost", time.Hour, idem.Unknown(errors.New("timeout")))
		flush()

		for removed, wait := range []time.Duration{time.Hour + tick, 24 * time.Hour} {
			m.sleep(wait)
			require.EqualValues(m.t, removed, g.Counters().ExpiredUnresolved)
			for _, command := range []string{"doctor", "report"} {
				require.Contains(m.t, m.idemctl(nil, "", command).out, "1 interrupted key expired unresolved: pay/lost\n", command)
			}
		}
	})
}

func TestImportsRemoveExpiredRecords(t *testing.T) {
	const keys = 400
	succeed := func(m *machine, stdin string, args ...string) (out string) {
		m.really(func() {
			p := m.idemctl(nil, stdin, args...)
			require.Zero(m.t, p.code, p.err)
			out = p.out
		})
		return out
	}
	lists, exports := newMachine(t), newMachine(t)
	for night := range 3 {
		var list strings.Builder
		list.WriteString("key,expires_at\n")
		for i := range keys {
			fmt.Fprintf(&list, "order-%d-%d,%s\n", night, i, lists.now.Add(12*time.Hour).Format(time.RFC3339))
		}
		succeed(lists, list.String(), "import", "-", "--scope", "orders", "--format", "csv", "--dry-run")
		if night > 0 {
			require.Len(t, strings.Fields(succeed(lists, "", "ls", "--state", "expired", "--limit", "0", "-o", "name")), keys, "a dry run removes nothing")
		}
		succeed(lists, list.String(), "import", "-", "--scope", "orders", "--format", "csv")
		succeed(exports, succeed(lists, "", "export", "--with-secret"), "import", "-")
		for name, m := range map[string]*machine{"key list": lists, "export": exports} {
			require.Empty(t, succeed(m, "", "ls", "--state", "expired", "-o", "name"), name)
			require.Len(t, strings.Fields(succeed(m, "", "ls", "--limit", "0", "-o", "name")), keys, name)
			m.now = m.now.Add(24 * time.Hour)
		}
	}
}
