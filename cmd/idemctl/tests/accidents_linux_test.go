package tests

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// journalKeys is enough keys for a program to begin a journal.
const journalKeys = 30

// accident is a shell script that runs in the directory of a store in use.
type accident struct {
	script      string
	programs    []string
	otherWrites bool // another sharer then finishes keys, and stays open
	losesShared bool // the records of a shared journal cannot be saved
	harmless    bool // the program continues without an error
}

// victim finishes keys, runs script during the last one, and ends. It calls next just after the script. It returns the keys that were
// acknowledged, and whether all of its calls succeeded.
type victim func(t *testing.T, s *shop, script string, next func()) (keys []idem.Key, succeeded bool)

func TestAccidentsWithFiles(t *testing.T) {
	t.Parallel()
	accidents := map[string]accident{
		// The files return unless a new store has taken their place, as with git stash.
		"store absent": {script: "mkdir aside; mv idem.db* aside; (sleep 1; mv -n aside/* .; touch back) >/dev/null 2>&1 &"},
		"store returns in parts": {script: `mkdir aside; mv idem.db* aside
			(sleep 1; head -c 9000 aside/idem.db >idem.db; sleep 1; mv aside/* .; touch back) >/dev/null 2>&1 &`},
		"journal copied":  {script: "cp -p idem.db.journal copy; mv copy idem.db.journal; touch back", otherWrites: true},
		"sqlite3":         {script: "echo .tables | sqlite3 idem.db; touch back", programs: []string{"sqlite3"}, harmless: true},
		"journal removed": {script: "rm idem.db.journal; touch back", losesShared: true},
	}
	victims := map[string]victim{"Open": goVictim(idem.Open), "OpenShared": goVictim(idem.OpenShared), "run": runVictim, "each": eachVictim}
	for what, a := range accidents {
		for who, work := range victims {
			t.Run(what+"/"+who, func(t *testing.T) {
				t.Parallel()
				needs.Programs(t, a.programs...)
				s, shares := newShop(t), who != "Open"
				var other *idem.Guard
				var otherKeys []idem.Key
				keys, succeeded := work(t, s, a.script, func() {
					if a.otherWrites && shares {
						other, otherKeys = s.beginJournal(t, idem.OpenShared, "other")
					}
				})
				s.shell(t, "until [ -e back ]; do sleep 0.02; done")
				if other != nil {
					require.NoError(t, other.Close())
				}
				if a.harmless || shares && !a.losesShared {
					require.True(t, succeeded)
				}

				g, err := idem.Open(filepath.Join(s.dir, "idem.db"))
				if a.losesShared && shares && err != nil {
					require.ErrorIs(t, err, idem.ErrJournal)
					require.ErrorContains(t, err, "idem.db.journal is missing")
					return
				}
				require.NoError(t, err)
				defer func() { require.NoError(t, g.Close()) }()
				require.GreaterOrEqual(t, len(keys), journalKeys)
				for _, key := range append(keys, otherKeys...) {
					rec, err := g.Store().Get(t.Context(), key)
					require.NoError(t, err, key)
					require.Equal(t, idem.Completed, rec.State, key)
				}
			})
		}
	}
}

func (s *shop) shell(t *testing.T, script string) {
	t.Helper()
	c := s.startProgram("sh", "-c", script)
	code, _ := c.end(t)
	require.Zero(t, code, c.err.String())
}

type guardOpener func(string, ...idem.Option) (*idem.Guard, error)

// beginJournal opens the shop's store, and finishes keys until some are only in its journal.
func (s *shop) beginJournal(t *testing.T, open guardOpener, scope string) (*idem.Guard, []idem.Key) {
	t.Helper()
	path := filepath.Join(s.dir, "idem.db")
	g, err := open(path)
	require.NoError(t, err)
	var keys []idem.Key
	for i := range journalKeys {
		key := idem.Key{Scope: scope, ID: strconv.Itoa(i)}
		_, err := idem.Do(t.Context(), g, key, i, func(context.Context, *idem.Attempt) (int, error) { return i, nil })
		require.NoError(t, err)
		keys = append(keys, key)
	}
	require.FileExists(t, path+".journal")
	return g, keys
}

func goVictim(open guardOpener) victim {
	return func(t *testing.T, s *shop, script string, next func()) ([]idem.Key, bool) {
		g, keys := s.beginJournal(t, open, "go")
		last := idem.Key{Scope: "go", ID: "last"}
		_, err := idem.Do(t.Context(), g, last, 0, func(context.Context, *idem.Attempt) (int, error) {
			s.shell(t, script)
			next()
			return 0, nil
		})
		if err == nil {
			keys = append(keys, last)
		}
		return keys, g.Close() == nil && err == nil
	}
}

// pausedJob is a command that waits for resumeAfter.
const pausedJob = "touch paused; until [ -e resumed ]; do sleep 0.02; done"

// resumeAfter runs script and next while the job is paused, and reports whether the job then succeeded.
func (s *shop) resumeAfter(t *testing.T, job *child, script string, next func()) bool {
	t.Helper()
	s.shell(t, "until [ -e paused ]; do sleep 0.02; done")
	require.FileExists(t, filepath.Join(s.dir, "idem.db.journal"))
	s.shell(t, script)
	next()
	require.NoError(t, os.WriteFile(filepath.Join(s.dir, "resumed"), nil, 0o600))
	code, _ := job.end(t)
	t.Log(job.err)
	return code == 0
}

// runVictim joins the journal of a program that ends before the accident, because one key begins none.
func runVictim(t *testing.T, s *shop, script string, next func()) ([]idem.Key, bool) {
	g, keys := s.beginJournal(t, idem.OpenShared, "go")
	job := s.start("run", "--key", "last", "--", "sh", "-c", "echo started; "+pausedJob)
	require.Equal(t, "started", job.line(t))
	require.NoError(t, g.Close())
	if !s.resumeAfter(t, job, script, next) {
		return keys, false
	}
	return append(keys, idem.Key{Scope: "run", ID: "last"}), true
}

func eachVictim(t *testing.T, s *shop, script string, next func()) ([]idem.Key, bool) {
	var list strings.Builder
	var keys []idem.Key
	for i := range journalKeys + 1 {
		fmt.Fprintln(&list, i)
		keys = append(keys, idem.Key{Scope: "batch", ID: strconv.Itoa(i)})
	}
	require.NoError(t, os.WriteFile(filepath.Join(s.dir, "list"), []byte(list.String()), 0o600))
	command := fmt.Sprintf(`[ "$1" -lt %d ] && exit; %s`, journalKeys, pausedJob)
	job := s.startProgram("sh", "-c", `exec idemctl each --scope batch -- sh -c "$0" sh {} <list`, command)
	if !s.resumeAfter(t, job, script, next) {
		return keys[:journalKeys], false
	}
	return keys, true
}
