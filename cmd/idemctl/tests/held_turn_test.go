//go:build unix

package tests

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/stored"
)

// The holder is no service, and commits for longer than a copy without the lock is attempted.
func TestCopiesWaitForALongTurn(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	const turn = 8 * time.Second
	s := newShop(t)
	s.exits(0, "run", "--key", "job", "--", "true")
	shared, err := idem.OpenTransient(t.Context(), filepath.Join(s.dir, "idem.db"), idem.BoltConfig{})
	require.NoError(t, err)
	defer func() { require.NoError(t, shared.Close()) }()
	commands := map[string][]string{"snapshot": {"snapshot"}, "export": {"export"}, "records": {"export", "--records-only"}}
	started := make(map[string]*child)
	require.NoError(t, shared.Use(t.Context(), func(file *idem.BoltStore) error {
		put := func(bucket, key string, value []byte) {
			require.NoError(t, file.Update(t.Context(), func(tx *idem.Tx) error { return tx.Bucket(bucket).Put([]byte(key), value) }))
		}
		for n := range 64 { // a copy must take longer than a commit
			put("ledger", strconv.Itoa(n), make([]byte, 1<<20))
		}
		for name, args := range commands {
			started[name] = s.start(append(args, name, "--lock-timeout", "5m")...)
		}
		for began := time.Now(); time.Since(began) < turn; {
			put("clock", "now", []byte(time.Now().String()))
		}
		return nil
	}))
	for name, c := range started {
		code, _ := c.end(t)
		require.Zero(t, code, "%s: %s", name, c.err)
		s.exits(0, "verify", name)
	}
	require.EqualValues(t, 64, ledgerEntries(t, filepath.Join(s.dir, "snapshot")))
}

// A file of an earlier format cannot be read without its lock, which an upgrade holds for a while.
func TestReadsWaitForAFileOfAnEarlierFormat(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	s, path := newShop(t), stored.Unpack(t, "../../../tests/upgrade/testdata/ad5e184/closed.db")
	holder, err := os.Open(path)
	require.NoError(t, err)
	require.NoError(t, syscall.Flock(int(holder.Fd()), syscall.LOCK_EX))
	s.exits(6, "ls", "--db", path, "--lock-timeout", "0")
	started := make(map[string]*child)
	for _, line := range []string{"ls", "stats", "info", "outbox ls", "snapshot copy.db", "export all.jsonl"} {
		started[line] = s.start(append(strings.Fields(line), "--db", path, "--lock-timeout", "5m")...)
	}
	time.Sleep(2 * time.Second) // the length of the turn
	require.NoError(t, holder.Close())
	for line, c := range started {
		code, _ := c.end(t)
		require.Zero(t, code, "%s: %s", line, c.err)
	}
}
