package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// nodes are a primary and two servers that follow it.
type nodes struct {
	url     string // ends with a parameter
	servers []*dbserver.Server

	sentinel *dbserver.Server // of Redis
}

func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !condition(); time.Sleep(20 * time.Millisecond) {
		require.True(t, time.Now().Before(deadline), "waited in vain for %s", what)
	}
}

// signalServer signals a server and its children. They continue when the test ends, so that they can be stopped.
func signalServer(t *testing.T, s *dbserver.Server, sig syscall.Signal) {
	t.Helper()
	require.NoError(t, s.Signal(syscall.SIGSTOP)) // it starts no more children
	pids := []int{s.Pid()}
	processes, err := os.ReadDir("/proc")
	require.NoError(t, err)
	for _, process := range processes {
		status, _ := os.ReadFile("/proc/" + process.Name() + "/status") // it may have ended
		if pid, err := strconv.Atoi(process.Name()); err == nil && strings.Contains(string(status), fmt.Sprintf("\nPPid:\t%d\n", s.Pid())) {
			pids = append(pids, pid)
		}
	}
	for _, pid := range pids {
		_ = syscall.Kill(pid, sig)
		t.Cleanup(func() { _ = syscall.Kill(pid, syscall.SIGCONT) })
	}
}

// askPostgres runs each statement in its own transaction.
func askPostgres(t *testing.T, s *dbserver.Server, statements ...string) string {
	t.Helper()
	args := []string{"-XAtq", "-v", "ON_ERROR_STOP=1", "-d", dbserver.PostgresAddress(s.Dir)}
	for _, statement := range statements {
		args = append(args, "-c", statement)
	}
	out, err := dbserver.PostgresProgram("psql", args...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return strings.TrimSpace(string(out))
}

func setPostgres(t *testing.T, s *dbserver.Server, name, value string) {
	t.Helper()
	askPostgres(t, s, fmt.Sprintf("ALTER SYSTEM SET %s = '%s'", name, value), "SELECT pg_reload_conf()")
	eventually(t, name, func() bool { return askPostgres(t, s, "SHOW "+name) == value })
}

// postgresNodes takes the value of synchronous_standby_names.
func postgresNodes(t *testing.T, synchronous string) *nodes {
	t.Helper()
	dbserver.NeedPostgres(t)
	n, dirs := &nodes{}, []string{needs.SocketDir(t), needs.SocketDir(t), needs.SocketDir(t)}
	for i, dir := range dirs {
		if i == 0 {
			require.NoError(t, dbserver.InitPostgres(dir, ""))
		} else {
			require.NoError(t, dbserver.InitStandby(dir, dirs[0]))
		}
		n.servers = append(n.servers, dbserver.Postgres(dir, "wal_keep_size=256MB", "wal_retrieve_retry_interval=200ms"))
		n.servers[i].Run(t)
		setPostgres(t, n.servers[i], "synchronous_standby_names", synchronous)
	}
	eventually(t, "the standbys", func() bool {
		return askPostgres(t, n.servers[0], "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'") == "2"
	})
	n.url = "postgres://idem@/postgres?host=" + strings.Join(dirs, ",") + "&session_timeout=30s"
	return n
}

// detach stops the replication to the standbys.
func (n *nodes) detach(t *testing.T) {
	t.Helper()
	for _, s := range n.servers[1:] {
		setPostgres(t, s, "primary_conninfo", "")
		eventually(t, "the end of replication", func() bool { return askPostgres(t, s, "SELECT count(*) FROM pg_stat_wal_receiver") == "0" })
	}
}

// promote promotes the standby that has received the most, and has the other one follow it.
func (n *nodes) promote(t *testing.T) {
	t.Helper()
	n.detach(t)
	first, second := n.servers[1], n.servers[2]
	if askPostgres(t, second, "SELECT pg_last_wal_receive_lsn() > '"+askPostgres(t, first, "SELECT pg_last_wal_receive_lsn()")+"'") == "t" {
		first, second = second, first
	}
	askPostgres(t, first, "SELECT pg_promote()")
	setPostgres(t, second, "primary_conninfo", dbserver.PostgresAddress(first.Dir)+" application_name=standby")
}

func askRedis(t *testing.T, s *dbserver.Server, command ...string) string {
	t.Helper()
	out, err := dbserver.RedisProgram("cli", append([]string{"-e", "-s", dbserver.RedisSocket(s.Dir)}, command...)...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return string(out)
}

// redisNodes takes the number of replicas that writes wait for. One Sentinel decides, so that no election can fail.
func redisNodes(t *testing.T, replicas int) *nodes {
	t.Helper()
	primary, port := needs.Port(t), needs.Port(t)
	n := &nodes{servers: []*dbserver.Server{redisWith(t, needs.SocketDir(t), "port "+primary)}}
	for range 2 {
		replica := redisWith(t, needs.SocketDir(t), "port "+needs.Port(t)+"\nreplicaof 127.0.0.1 "+primary)
		eventually(t, "a replica", func() bool { return strings.Contains(askRedis(t, replica, "INFO"), "master_link_status:up") })
		n.servers = append(n.servers, replica)
	}
	n.sentinel = redisWith(t, needs.SocketDir(t),
		fmt.Sprintf("port %s\nsentinel monitor jobs 127.0.0.1 %s 1\nsentinel down-after-milliseconds jobs 5000", port, primary), "--sentinel")
	eventually(t, "the Sentinel", func() bool {
		return strings.Count(askRedis(t, n.sentinel, "SENTINEL", "REPLICAS", "jobs"), "master-link-status\nok") == 2
	})
	n.url = fmt.Sprintf("redis://127.0.0.1:%s?master_set=jobs&replicas=%d&session_timeout=30s", port, replicas)
	return n
}
