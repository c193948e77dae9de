package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// loggedBatch is a running call of each. Its items log their executions, and item N waits while the file holdN exists.
type loggedBatch struct {
	dir  string
	args []string
	cmd  *exec.Cmd
	said strings.Builder
}

func startLoggedBatch(t *testing.T, db string, items int, held ...int) *loggedBatch {
	t.Helper()
	b := &loggedBatch{dir: t.TempDir()}
	var list []byte
	for i := range items {
		list = fmt.Appendln(list, i)
	}
	for _, i := range held {
		writeFile(t, b.dir, fmt.Sprint("hold", i), nil)
	}
	b.args = []string{
		"each", "--scope", "s", "-j", "8", "--file", writeFile(t, b.dir, "list", list), "--",
		"sh", "-c", `echo $1 >>$0/ran; sleep 0.01; while [ -e $0/hold$1 ]; do sleep 0.05; done`, b.dir, "{}",
	}
	b.cmd = command(db, b.args...)
	b.cmd.Stderr = &b.said
	require.NoError(t, b.cmd.Start())
	t.Cleanup(func() { _ = b.cmd.Process.Kill() }) // after a failure
	return b
}

func (b *loggedBatch) ran() []string {
	log, _ := os.ReadFile(filepath.Join(b.dir, "ran")) // it is missing at first
	return strings.Fields(string(log))
}

func (b *loggedBatch) release(t *testing.T, item int) {
	t.Helper()
	require.NoError(t, os.Remove(filepath.Join(b.dir, fmt.Sprint("hold", item))))
}

// The old primary never returns. Item 0 runs throughout the failover.
func TestBatchSurvivesFailover(t *testing.T) {
	needs.Time(t)
	const items = 600
	for _, name := range []string{"postgres/killed", "postgres/stopped", "redis/killed", "redis/stopped", "redis/shutdown"} {
		t.Run(name, func(t *testing.T) {
			server, fault, _ := strings.Cut(name, "/")
			var n *nodes
			if server == "postgres" {
				n = postgresNodes(t, "ANY 1 (standby)")
			} else {
				n = redisNodes(t, 1)
			}
			b := startLoggedBatch(t, n.url, items, 0)
			eventually(t, "the first items", func() bool { return len(b.ran()) > 30 })
			switch fault {
			case "killed":
				signalServer(t, n.servers[0], syscall.SIGKILL)
			case "stopped":
				signalServer(t, n.servers[0], syscall.SIGSTOP)
			default:
				askRedis(t, n.servers[0], "SHUTDOWN")
			}
			before, began := len(b.ran()), time.Now()
			require.Less(t, before, items-20)
			if server == "postgres" {
				n.promote(t)
			}
			eventually(t, "progress", func() bool { return len(b.ran()) > before+20 })
			t.Logf("the batch continued after %s", time.Since(began))
			b.release(t, 0)
			require.NoError(t, b.cmd.Wait(), &b.said)
			require.Contains(t, run(t, 0, n.url, b.args...), "600 skipped")
			require.Len(t, b.ran(), items)
			require.Len(t, slices.Compact(slices.Sorted(slices.Values(b.ran()))), items)
		})
	}
}

func TestAsynchronousStandbyLosesAClaim(t *testing.T) {
	needs.Time(t)
	n := postgresNodes(t, "")
	b := startLoggedBatch(t, n.url, 9, 0, 1, 2, 3, 4, 5, 6, 7, 8)
	eventually(t, "the claims on the standby", func() bool {
		return len(b.ran()) == 8 && askPostgres(t, n.servers[0], "SELECT bool_and(flush_lsn >= pg_current_wal_flush_lsn()) FROM pg_stat_replication") == "t"
	})
	n.detach(t)
	b.release(t, 0)
	eventually(t, "the last item", func() bool { return len(b.ran()) == 9 })
	eventually(t, "the outcome of item 0, which can await a flush", func() bool {
		return strings.Contains(run(t, 0, n.url, "ls", "--state", "completed", "-o", "name"), "s/0")
	})
	signalServer(t, n.servers[0], syscall.SIGKILL)
	n.promote(t)
	for item := 1; item <= 8; item++ {
		b.release(t, item)
	}
	require.Error(t, b.cmd.Wait())
	require.NotContains(t, b.said.String(), "interrupted")
	require.Regexp(t, `s/8 failed: the command succeeded.*next call runs it again.* --mark-done and a list of only that item`, b.said.String())
	mark := []string{"each", "--scope", "s", "--mark-done", "--file", writeFile(t, b.dir, "lost", []byte("8\n"))}
	run(t, 0, n.url, append(mark, b.args[slices.Index(b.args, "--"):]...)...)
	require.Contains(t, run(t, 76, n.url, b.args...), "8 skipped, 1 interrupted", "the failover has also lost the outcome of item 0")
	require.Len(t, b.ran(), 9)
}

func TestWaitingForEveryReplica(t *testing.T) {
	needs.Time(t)
	n := redisNodes(t, 2)
	db := strings.TrimSuffix(n.url, "&session_timeout=30s")
	runsOnce(t, db)
	signalServer(t, n.servers[0], syscall.SIGKILL)
	eventually(t, "the failover", func() bool { return strings.Contains(n.sentinel.Log(), "+switch-master") })
	require.Contains(t, run(t, 125, db, "run", "--key", "new", "--", "true"), "restore the missing replicas")
	require.Contains(t, run(t, 1, db, "doctor"), "has 1 replicas")
	require.Contains(t, run(t, 1, db, "purge", "run/job", "--yes"), "too few replicas")
	require.Contains(t, run(t, 0, strings.Replace(db, "replicas=2", "replicas=1", 1), "get", "run/job"), "completed")
}

func TestDoctorTellsWhetherAFailoverCanLoseWork(t *testing.T) {
	const loses = "A failover can lose acknowledged work"
	doctor := func(db string) string {
		runsOnce(t, db)
		return run(t, 0, db, "doctor", "--strict")
	}
	redis := redisNodes(t, 2)
	require.NotContains(t, doctor(redis.url), loses)
	for _, fewer := range []string{"0", "1"} {
		require.Contains(t, doctor(strings.Replace(redis.url, "replicas=2", "replicas="+fewer, 1)), loses+": writes wait for "+fewer+" of the 2")
	}
	postgres := postgresNodes(t, "ANY 1 (standby)")
	require.NotContains(t, doctor(postgres.url), loses)
	require.Contains(t, doctor(postgres.url+"&synchronous_commit=local"), loses+": PostgreSQL has synchronous_commit local")
	setPostgres(t, postgres.servers[0], "synchronous_standby_names", "")
	require.Contains(t, doctor("postgres://idem@/postgres?host="+postgres.servers[0].Dir), loses+": PostgreSQL has only asynchronous standbys")
}

func TestEvictingRedisCanBeInspected(t *testing.T) {
	port := needs.Port(t)
	server, db := redisWith(t, needs.SocketDir(t), "port "+port), "redis://127.0.0.1:"+port
	runsOnce(t, db)
	askRedis(t, server, "CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
	require.Contains(t, run(t, 0, db, "ls"), "run/job")
	run(t, 0, db, "export", filepath.Join(t.TempDir(), "export"))
	require.Contains(t, run(t, 1, db, "doctor"), "Set it to noeviction")
	require.Contains(t, run(t, 125, db, "run", "--key", "new", "--", "true"), "set it to noeviction")
	require.Contains(t, run(t, 1, db, "purge", "run/job", "--yes"), "set it to noeviction")

	// An export of what an eviction has left would look complete.
	askRedis(t, server, "EVAL", "return redis.call('DEL', redis.call('KEYS', '*state')[1])", "0")
	require.Contains(t, run(t, 1, db, "export", filepath.Join(t.TempDir(), "export")), "keys that were used may run again")
}
