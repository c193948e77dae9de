package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// documented returns the matches of pattern in a module's README, except those that contain without.
func documented(t *testing.T, module, pattern, without string) []string {
	t.Helper()
	readme, err := os.ReadFile(filepath.Join("../../..", module, "README.md"))
	require.NoError(t, err)
	var found []string
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(readme), -1) {
		found = append(found, match[1])
	}
	require.NotEmpty(t, found)
	return slices.DeleteFunc(found, func(text string) bool { return without != "" && strings.Contains(text, without) })
}

// finishAfter calls finish after a delay, or when the test ends if that is sooner.
func finishAfter(t *testing.T, delay time.Duration, finish func()) {
	once := sync.OnceFunc(finish)
	timer := time.AfterFunc(delay, once)
	t.Cleanup(func() { timer.Stop(); once() })
}

// patience is a URL parameter with which calls outlast a delay, unless that is meant to be too long.
func patience(delay time.Duration) string {
	if delay < time.Minute {
		return "&session_timeout=2m"
	}
	return ""
}

// postgres is a server without a password.
type postgres struct{ *dbserver.Server }

func newPostgres(t *testing.T) postgres {
	t.Helper()
	dbserver.NeedPostgres(t)
	dir := needs.SocketDir(t)
	require.NoError(t, dbserver.InitPostgres(dir, ""))
	return postgres{dbserver.Postgres(dir, "autovacuum_naptime=1d")}
}

func seededPostgres(t *testing.T, seed func(string)) postgres {
	t.Helper()
	p := newPostgres(t)
	p.Run(t)
	seed(p.url("idem"))
	return p
}

func (p postgres) url(user string) string { return "postgres://" + user + "@/postgres?host=" + p.Dir }

func (p postgres) try(sql string) (string, error) {
	out, err := dbserver.PostgresProgram("psql", "-X", "-c", sql, dbserver.PostgresAddress(p.Dir)).CombinedOutput()
	return string(out), err
}

func (p postgres) must(t *testing.T, sql string) {
	t.Helper()
	out, err := p.try(sql)
	require.NoError(t, err, out)
}

// fullPostgres fills the disk of the table of records. The WAL is elsewhere: without room for that, the server stops.
func fullPostgres(t *testing.T, seed func(string)) string {
	needs.Root(t) // to mount a small disk that only the server sees
	needs.Mounts(t)
	p := newPostgres(t)
	disk := filepath.Join(p.Dir, "disk")
	require.NoError(t, os.Mkdir(disk, 0o700))
	require.NoError(t, dbserver.Disown(p.Dir))
	p.Within = []string{"unshare", "--user", "--map-root-user", "--mount", "sh", "-c",
		`mount -t tmpfs -o size=512k,mode=700 tmpfs "$0" && exec unshare --user --map-user=1 --map-group=1 "$@"`, disk}
	p.Run(t)
	seed(p.url("idem"))
	p.must(t, "CREATE TABLESPACE small LOCATION '"+disk+"'")
	p.must(t, "ALTER TABLE idem.records SET TABLESPACE small")
	out, _ := p.try("INSERT INTO idem.records SELECT int4send(n), 0, now(), now(), '' FROM generate_series(1, 1000000) AS n")
	require.Contains(t, out, "No space left") // the rows that were rolled back keep their space
	return p.url("idem")
}

func readOnlyPostgres(t *testing.T, seed func(string)) string {
	p := seededPostgres(t, seed)
	p.must(t, "ALTER DATABASE postgres SET default_transaction_read_only = on")
	return p.url("idem")
}

// fencedPostgres lists a second host that is down, and may be the new primary.
func fencedPostgres(t *testing.T, seed func(string)) string {
	return readOnlyPostgres(t, seed) + "," + needs.SocketDir(t)
}

func standbyPostgres(t *testing.T, seed func(string)) string {
	primary, standby := seededPostgres(t, seed), postgres{dbserver.Postgres(needs.SocketDir(t))}
	require.NoError(t, dbserver.InitStandby(standby.Dir, primary.Dir))
	standby.Run(t)
	return standby.url("idem")
}

// startingPostgres restarts the server into a recovery that waits for a file.
func startingPostgres(delay time.Duration) func(*testing.T, func(string)) string {
	return func(t *testing.T, seed func(string)) string {
		p := seededPostgres(t, seed)
		p.Stop()
		writeFile(t, p.Dir, "data/recovery.signal", nil)
		require.NoError(t, dbserver.Disown(p.Dir))
		p.Args = append(p.Args, "-c", "hot_standby=off", "-c", "restore_command=until [ -e ../go ]; do sleep 0.1; done; exit 1")
		started := make(chan error, 1)
		go func() { started <- p.Start() }()
		t.Cleanup(func() { assert.NoError(t, <-started) })
		require.Eventually(t, func() bool {
			out, _ := p.try("SELECT")
			return strings.Contains(out, "the database system is starting up")
		}, time.Minute, 50*time.Millisecond)
		finishAfter(t, delay, func() { assert.NoError(t, os.WriteFile(filepath.Join(p.Dir, "go"), nil, 0o600)) })
		return p.url("idem") + patience(delay)
	}
}

func restrictedPostgres(without string) func(*testing.T, func(string)) string {
	return func(t *testing.T, seed func(string)) string {
		p := seededPostgres(t, seed)
		p.must(t, "CREATE ROLE payments LOGIN; "+strings.Join(documented(t, "idempg", `(?m)^(GRANT .*)$`, without), " "))
		p.Stop() // the first process after a restart needs the most privileges
		require.NoError(t, p.Start())
		return p.url("payments")
	}
}

// redis is a server whose default user needs the password.
type redis struct {
	*dbserver.Server
	port string
}

func newRedis(t *testing.T, config string) redis {
	t.Helper()
	port := needs.Port(t)
	config = fmt.Sprintf("%smasterauth %s\nsave 3600 1000000\nshutdown-on-sigint nosave\nport %s\n%s", protected, password, port, config)
	return redis{redisWith(t, needs.SocketDir(t), config), port}
}

func seededRedis(t *testing.T, seed func(string)) redis {
	t.Helper()
	r := newRedis(t, "")
	seed(r.url(t, "default", false))
	return r
}

// url leads to the server directly, or through a new Sentinel.
func (r redis) url(t *testing.T, user string, sentinel bool) string {
	t.Helper()
	if !sentinel {
		return fmt.Sprintf("redis://%s:%s@127.0.0.1:%s?replicas=0", user, password, r.port)
	}
	port := needs.Port(t)
	redisWith(t, needs.SocketDir(t), fmt.Sprintf("port %s\nsentinel monitor jobs 127.0.0.1 %s 1\nsentinel auth-pass jobs %s", port, r.port, password), "--sentinel")
	return fmt.Sprintf("redis://%s:%s@127.0.0.1:%s?replicas=0&master_set=jobs", user, password, port)
}

func (r redis) do(t *testing.T, command ...string) string {
	t.Helper()
	out, err := dbserver.RedisProgram("cli", append([]string{"-e", "-p", r.port, "-a", password}, command...)...).CombinedOutput()
	assert.NoError(t, err, "%s", out)
	return string(out)
}

func (r redis) await(t *testing.T, info string) {
	t.Helper()
	require.Eventually(t, func() bool { return strings.Contains(r.do(t, "INFO"), "\n"+info) }, time.Minute, 50*time.Millisecond, info)
}

func fullRedis(t *testing.T, seed func(string)) string {
	r := seededRedis(t, seed)
	r.do(t, "SETRANGE", "filler", "8000000", "x")
	r.do(t, "CONFIG", "SET", "maxmemory", "4mb")
	return r.url(t, "default", false)
}

// unsavedRedis makes a snapshot fail, after which the server rejects writes as on a full disk.
func unsavedRedis(t *testing.T, seed func(string)) string {
	r := seededRedis(t, seed)
	require.NoError(t, os.Mkdir(filepath.Join(r.Dir, "dump.rdb"), 0o700))
	r.do(t, "BGSAVE")
	r.await(t, "rdb_last_bgsave_status:err")
	return r.url(t, "default", false)
}

func lonelyRedis(t *testing.T, seed func(string)) string {
	r := seededRedis(t, seed)
	r.do(t, "CONFIG", "SET", "min-replicas-to-write", "1")
	return r.url(t, "default", false)
}

func replicaRedis(readOnly string) func(*testing.T, func(string)) string {
	return func(t *testing.T, seed func(string)) string {
		replica := newRedis(t, "replica-read-only "+readOnly+"\nreplicaof 127.0.0.1 "+seededRedis(t, seed).port)
		replica.await(t, "master_link_status:up")
		return replica.url(t, "default", false)
	}
}

// startingRedis restarts the server with a file that it loads slowly, until the setting is reset.
func startingRedis(delay time.Duration, sentinel bool) func(*testing.T, func(string)) string {
	return func(t *testing.T, seed func(string)) string {
		r := seededRedis(t, seed)
		r.do(t, "CONFIG", "SET", "rdbcompression", "no")
		r.do(t, "EVAL", "for n = 1, 10000 do redis.call('SET', n, string.rep('x', 1024)) end", "0")
		r.do(t, "BGREWRITEAOF")
		r.await(t, "aof_rewrite_in_progress:0")
		r.Stop()
		r.Args = append(r.Args, "--key-load-delay", "10000", "--loading-process-events-interval-bytes", "1024")
		require.NoError(t, r.Start())
		r.await(t, "loading:1")
		db := r.url(t, "default", sentinel)
		finishAfter(t, delay, func() { r.do(t, "CONFIG", "SET", "key-load-delay", "0") })
		return db + patience(delay)
	}
}

func restrictedRedis(without string, sentinel bool) func(*testing.T, func(string)) string {
	return func(t *testing.T, seed func(string)) string {
		r := newRedis(t, "")
		quoted := documented(t, "idemredis", "Users with an ACL need (.*`)\\.", "")[0]
		rules := regexp.MustCompile("[~&+-][^ `]+").FindAllString(quoted, -1)
		user := []string{"ACL", "SETUSER", "jobs", "reset", "on", ">" + password}
		r.do(t, slices.Concat(user, rules)...)
		db := r.url(t, "jobs", sentinel)
		seed(db)
		r.do(t, slices.Concat(user, slices.DeleteFunc(rules, func(rule string) bool { return rule == without }))...)
		return db
	}
}
