// Package erasetest erases keys of every caller with idemctl purge --keep-keys, and compares what
// their duplicates get before and after that. It also checks which bytes a purge removes, and
// which keys it skips. The tests of each store run it.
package erasetest

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
)

// secret is the text that must not remain.
const secret = "cus_7Hq2LmX9aB4k"

// Access is one way to reach an empty store.
type Access struct {
	Guard *idem.Guard
	// Path is the file of the store, or "" for a database server.
	Path string
	// Run runs idemctl on the guard's store, and returns its exit code and both of its streams.
	Run func(args ...string) (code int, said string)
}

// site is a store with a log of the effects of its work.
type site struct {
	Access
	t   *testing.T
	dir string
}

func (s *site) exits(want int, args ...string) string {
	s.t.Helper()
	code, said := s.Run(args...)
	require.Equal(s.t, want, code, "%q: %.2000s", args, said)
	return said
}

func (s *site) write(name, text string) (path string) {
	path = filepath.Join(s.dir, name)
	require.NoError(s.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// effects returns the log, which commands append to as well.
func (s *site) effects() string {
	log, err := os.ReadFile(filepath.Join(s.dir, "effects"))
	require.NoError(s.t, err)
	return string(log)
}

func (s *site) effect(name string) { s.write("effects", s.effects()+name+"\n") }

func (s *site) records() map[idem.Key]idem.Record {
	all := map[idem.Key]idem.Record{}
	for rec, err := range s.Guard.Store().Scan(s.t.Context(), idem.Query{}) {
		require.NoError(s.t, err)
		all[rec.Key] = rec
	}
	return all
}

// Check runs the table of callers.
func Check(t *testing.T, a Access) {
	t.Helper()
	s := &site{Access: a, t: t, dir: t.TempDir()}
	s.write("effects", "")
	s.importKeys()
	all := callers()
	for _, c := range all {
		if c.prepare != nil {
			c.prepare(s, c.id)
		}
		c.call(s, c.id)
		require.Equal(t, c.before, c.call(s, c.id), c.id)
	}
	effects, before := s.effects(), s.records()

	assert.Contains(t, s.exits(0, "purge", "--keep-keys", "--match", "*", "--dry-run"), "would be erased")
	require.Equal(t, versions(before), versions(s.records()), "a dry run writes nothing")
	s.exits(0, "purge", "--keep-keys", "--match", "*", "--yes")
	after := s.records()
	checkErased(t, before, after)
	s.exits(0, "purge", "--keep-keys", "--match", "*", "--yes")
	require.Equal(t, versions(after), versions(s.records()), "a second call writes nothing")

	for _, c := range all {
		assert.Equal(t, c.after, c.call(s, c.id), c.id)
	}
	s.exits(1, "resolve", "do/steps", "--retry", "--reason", "it would repeat the steps", "--yes")
	require.Equal(t, effects, s.effects(), "nothing runs again")
	s.exits(0, "resolve", "do/resolved", "--failed", "declined", "--reason", "a correction", "--yes")
	s.checkCountOfFailures()
	s.checkNameOfInput()
	s.checkBytes()
	s.checkStepsAndReasons()
	s.checkUnfinished()
}

// checkNameOfInput expects a warning while an input is named after the secret, also once no result
// holds it.
func (s *site) checkNameOfInput() {
	const warning = "the text remains in the name of an input of run/filed"
	require.Equal(s.t, "exit 0, secret", command("echo $0", "--input", s.write(secret, ""))(s, "filed"))
	for range 2 {
		require.Contains(s.t, s.exits(0, "purge", "--keep-keys", "--contains", secret, "--yes"), warning)
	}
	s.exits(0, "purge", "run/filed", "--yes")
	require.NotContains(s.t, s.exits(0, "purge", "--keep-keys", "--contains", secret, "--yes"), "remains")
}

// checkCountOfFailures erases a retryable failure after each call, which must not postpone giving up.
func (s *site) checkCountOfFailures() {
	fail := command("echo $0 >&2; exit 7", "--give-up-after", "2")
	for range 4 {
		require.Contains(s.t, fail(s, "retried"), "exit 7")
		s.exits(0, "purge", "--keep-keys", "--contains", secret, "--yes")
		require.False(s.t, holdsSecret(s.records()[idem.Key{Scope: "run", ID: "retried"}]))
	}
	require.Equal(s.t, 2, strings.Count(s.effects(), "retried"))
}

func versions(records map[idem.Key]idem.Record) map[idem.Key]uint64 {
	all := map[idem.Key]uint64{}
	for key, rec := range records {
		all[key] = rec.Version
	}
	return all
}

// checkErased compares each record with what it was. Only chunks and reasons may be gone.
func checkErased(t *testing.T, before, after map[idem.Key]idem.Record) {
	t.Helper()
	gone := map[string]bool{}
	for key, old := range before {
		rec, found := after[key]
		if !found {
			gone[old.Kind] = true
			continue
		}
		assert.False(t, kind.IsPart(rec.Kind) && strings.HasPrefix(key.ID, kind.PartMark) || holdsSecret(rec), "%s remains", key)
		assert.Empty(t, rec.Steps, key)
		assert.True(t, old.Fingerprint.Equal(rec.Fingerprint), key)
		assert.Equal(t, decisive(&old), decisive(&rec), key)
	}
	assert.Equal(t, map[string]bool{"http.chunk": true, "run.chunk": true, "idem.released": true}, gone)
}

// decisive prints the fields that an erasure keeps.
func decisive(rec *idem.Record) string {
	return fmt.Sprintln(rec.State, rec.Kind, rec.Owner, rec.Attempt, rec.Resume, rec.OnInterrupted, rec.ErrorNames,
		rec.CreatedAt, rec.UpdatedAt, rec.ExpiresAt, rec.Floor)
}

func holdsSecret(rec idem.Record) bool {
	asOutput := base64.StdEncoding.AppendEncode(nil, []byte(secret[:15]))
	return bytes.Contains(rec.Value, []byte(secret)) || bytes.Contains(rec.Value, asOutput) || strings.Contains(rec.Error+rec.Note, secret)
}
