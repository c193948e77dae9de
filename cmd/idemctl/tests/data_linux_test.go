package tests

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/debounce"
	"github.com/idembolt/idem/fsm"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/core/retry"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/printed"
	"github.com/idembolt/idem/table"
)

// withStore holds the shop's file as a service with a socket.
func (s *shop) withStore(use func(idem.Store)) {
	g, err := idem.Open(filepath.Join(s.dir, "idem.db"), admin.Socket(admin.Config{}))
	require.NoError(s.t, err)
	defer func() { require.NoError(s.t, g.Close()) }()
	use(g.Store())
}

func (s *shop) recordsByKey() map[idem.Key]idem.Record {
	all := map[idem.Key]idem.Record{}
	s.withStore(func(store idem.Store) {
		for rec, err := range store.Scan(s.t.Context(), idem.Query{}) {
			require.NoError(s.t, err)
			if rec.Kind != kind.TableIndexed {
				all[rec.Key] = rec
			}
		}
	})
	return all
}

func insertUnique(s *shop, store idem.Store, scope string, retention time.Duration) {
	rows, err := table.New[string](store, scope, table.WithRetention(retention), table.WithUnique("name", strings.ToLower))
	require.NoError(s.t, err)
	_, err = rows.Insert(s.t.Context(), "1", "ann")
	require.NoError(s.t, err)
}

// dataExpiringIn leaves a row, its unique entry and a state, with some days of their retention left.
func dataExpiringIn(days int, retention time.Duration) func(*shop) {
	return func(s *shop) {
		s.withStore(func(store idem.Store) {
			insertUnique(s, store, "users", retention)
			states := fsm.Definition{Initial: "NEW", Transitions: map[string][]string{"NEW": {"PAID"}, "PAID": nil}}
			orders, err := fsm.New(store, "orders", states, fsm.WithRetention(retention))
			require.NoError(s.t, err)
			_, err = orders.Start(s.t.Context(), "1")
			require.NoError(s.t, err)
		})
		s.backdate(retention - time.Duration(days)*24*time.Hour)
	}
}

func (s *shop) backdate(by time.Duration) {
	s.rewrite(func(rec *idem.Record) {
		for _, at := range []*time.Time{&rec.CreatedAt, &rec.StartedAt, &rec.UpdatedAt, &rec.ExpiresAt} {
			*at = at.Add(-by)
		}
	})
}

func TestDoctorsCommandsKeepExpiringData(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	s := newShop(t)
	dataExpiringIn(30, idem.MaxRetention)(s)
	s.withStore(func(store idem.Store) { insertUnique(s, store, "carts", time.Hour) })
	doctor := func() string {
		code, out, problem := s.run("doctor", "--strict")
		require.Zero(t, code, out+problem)
		return out
	}
	commands := printed.Calls(doctor(), "extend")
	require.Len(t, commands, 2)
	s.withStore(func(idem.Store) { require.Equal(t, commands, printed.Calls(doctor(), "extend")) })
	for _, command := range commands {
		s.paste(command, "extend", "--yes")
	}
	require.Contains(t, doctor(), "Nothing needs attention.")

	all := s.recordsByKey()
	require.Len(t, all, 5, "two rows, their unique entries and a state")
	for key, rec := range all {
		left := idem.MaxRetention
		if strings.HasPrefix(key.Scope, "carts") {
			left = time.Hour
		}
		require.WithinDuration(t, time.Now().Add(left), rec.ExpiresAt, time.Hour, key)
	}

	s.backdate(idem.MaxRetention - 24*time.Hour)
	require.ElementsMatch(t, commands, printed.Calls(doctor(), "extend"), "five years later")
}

func TestCommandsKeepAndHideWriteMarks(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	s := newShop(t)
	dataExpiringIn(1, 24*time.Hour)(s)
	s.withStore(func(store idem.Store) {
		d, err := debounce.New(store, "alerts", time.Hour)
		require.NoError(t, err)
		_, err = d.Allow(t.Context(), "1")
		require.NoError(t, err)
	})
	s.exits(0, "export", "--with-secret", "unmarked")
	marks := string(retry.Marks("").Next())
	s.rewrite(func(rec *idem.Record) { rec.Owner = marks })
	run := func(commands ...string) {
		for _, command := range commands {
			code, out, notes := s.run(strings.Fields(command)...)
			require.Zero(t, code, "%s: %s", command, out+notes)
			require.NotContains(t, out+notes, marks, command)
		}
	}
	const everyKind = " --kind table,table.unique,fsm,debounce --yes"
	run("ls -o wide", "ls -o csv", "report --full", "check", "import unmarked --on-conflict fail",
		"extend --retention 30d"+everyKind, "export --with-secret marked", "verify marked")
	require.NoError(t, os.Remove(filepath.Join(s.dir, "idem.db")))
	run("import marked")

	all := s.recordsByKey()
	require.Len(t, all, 4)
	for key, rec := range all {
		require.Equal(t, marks, rec.Owner, key)
		require.WithinDuration(t, time.Now().Add(30*24*time.Hour), rec.ExpiresAt, time.Hour, key)
		run("get " + key.String())
	}
	run("purge" + everyKind)
	require.Empty(t, s.recordsByKey())
}
