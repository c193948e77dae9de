package idempg_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/internal/stores/remote"
	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
)

const poolerSize = 8

// startPooler starts PgBouncer in front of the shared server, and returns the directory of its socket.
func startPooler(t *testing.T) string {
	needs.File(t, "/usr/sbin/pgbouncer", "pgbouncer")
	dir := needs.SocketDir(t)
	program, err := os.ReadFile("/usr/sbin/pgbouncer")
	require.NoError(t, err)
	unprepared := ""
	if bytes.Contains(program, []byte("max_prepared_statements")) { // versions before 1.21 reject the setting
		unprepared = "max_prepared_statements = 0"
	}
	require.NoError(t, os.WriteFile(dir+"/ini", fmt.Appendf(nil, `[databases]
* = host=%s user=idem
single = host=%[1]s user=idem dbname=postgres pool_size=1
sessions = host=%[1]s user=idem dbname=postgres pool_mode=session
[pgbouncer]
listen_addr =
listen_port = 5432
unix_socket_dir = %s
auth_type = any
pool_mode = transaction
default_pool_size = %d
%s
`, shared.server.Dir, dir, poolerSize, unprepared), 0o644))
	require.NoError(t, dbserver.Disown(dir))
	bouncer := dbserver.Unprivileged(exec.Command("/usr/sbin/pgbouncer", "-q", dir+"/ini"), dir)
	var out bytes.Buffer
	bouncer.Stdout, bouncer.Stderr = &out, &out
	require.NoError(t, bouncer.Start())
	t.Cleanup(func() {
		_ = bouncer.Process.Kill()
		_ = bouncer.Wait()
	})
	pool, err := connectTo(dir, "")
	require.NoError(t, err)
	defer pool.Close()
	require.Eventually(t, func() bool { return pool.Ping(t.Context()) == nil }, time.Minute, 10*time.Millisecond)
	return dir
}

// Other clients hold every server connection that the jobs themselves do not need, for longer than a session would last.
func TestWorkSurvivesAFullPooler(t *testing.T) {
	needs.Time(t)
	const jobs = 3
	for mode, database := range map[string]string{"transaction": "postgres", "session": "sessions"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			schema := newSchema(t, sharedPool(t))
			dir, settings := startPooler(t), "default_query_exec_mode=exec dbname="+database
			for range poolerSize - jobs {
				other, err := pgx.Connect(t.Context(), dbserver.PostgresAddress(dir)+" "+settings)
				require.NoError(t, err)
				t.Cleanup(func() { _ = other.Close(context.Background()) })
				_, err = other.Begin(t.Context())
				require.NoError(t, err)
			}
			var warnings bytes.Buffer
			log := slog.NewTextHandler(&warnings, &slog.HandlerOptions{Level: slog.LevelWarn})
			var executions atomic.Int64
			work := func(ctx context.Context, tx pgx.Tx) (bool, error) {
				executions.Add(1)
				_, err := tx.Exec(ctx, "SELECT pg_sleep($1)", remote.DefaultSessionTimeout.Seconds())
				return true, err
			}
			var running sync.WaitGroup
			defer running.Wait()
			for job := range jobs {
				pool, err := connectTo(dir, settings+" pool_max_conns=1")
				require.NoError(t, err)
				t.Cleanup(pool.Close)
				g := guardOn(t, open(t, pool, idempg.Config{Schema: schema, Logger: log}), idem.WithPolicy(idem.Orders))
				running.Go(func() {
					for _, replayed := range []bool{false, true} {
						res, err := idempg.DoTx(t.Context(), g, idem.Key{Scope: "job", ID: fmt.Sprint(job)}, nil, work)
						assert.NoError(t, err)
						assert.Equal(t, replayed, res.Replayed)
					}
				})
			}
			running.Wait()
			require.EqualValues(t, jobs, executions.Load())
			require.Empty(t, warnings.String())
		})
	}
}
