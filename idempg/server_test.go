package idempg_test

import (
	"context"
	"fmt"
	"os"
	"path"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// server is a PostgreSQL of the tests' own, on a unix socket in a temporary folder.
type server struct{ *dbserver.Server }

// shared is the server of the tests that do it no harm. TestMain stops it.
var shared struct {
	once   sync.Once
	server *server
	pool   *pgxpool.Pool
	err    error
}

func TestMain(m *testing.M) {
	if work := os.Getenv("IDEMPG_WORK"); work != "" {
		if err := runWork(work); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	code := m.Run()
	if shared.pool != nil {
		shared.pool.Close()
	}
	if shared.server != nil {
		shared.server.remove()
	}
	os.Exit(code)
}

// substitutes maps the name of a test to the *pgxpool.Pool that sharedPool gives its subtests.
var substitutes sync.Map

// sharedPool returns a pool on the shared server.
func sharedPool(t testing.TB) *pgxpool.Pool {
	t.Helper()
	dbserver.NeedPostgres(t)
	shared.once.Do(func() {
		if shared.server, shared.err = newServer(initPrimary); shared.err == nil {
			shared.pool, shared.err = shared.server.connect("pool_max_conns=16")
		}
	})
	require.NoError(t, shared.err)
	for name := t.Name(); name != "."; name = path.Dir(name) {
		if pool, ok := substitutes.Load(name); ok {
			return pool.(*pgxpool.Pool)
		}
	}
	return shared.pool
}

// ownServer returns a server that the test may kill.
func ownServer(t testing.TB, settings ...string) *server {
	t.Helper()
	dbserver.NeedPostgres(t)
	s, err := newServer(initPrimary, settings...)
	require.NoError(t, err)
	t.Cleanup(s.remove)
	return s
}

func initPrimary(dir string) error { return dbserver.InitPostgres(dir, "") }

// newServer starts a small server on the data that initialize creates. The tests crash no machine: fsync is off.
func newServer(initialize func(dir string) error, settings ...string) (*server, error) {
	dir, err := os.MkdirTemp(needs.ReachableTemp(), "idempg") // the shared server outlives every test
	if err != nil {
		return nil, err
	}
	s := &server{dbserver.Postgres(dir, append([]string{
		"fsync=off", "shared_buffers=16MB", "max_connections=60", "max_wal_size=128MB",
		"dynamic_shared_memory_type=mmap", // a killed server leaves nothing in /dev/shm
	}, settings...)...)}
	if err = initialize(dir); err == nil {
		err = s.Start()
	}
	if err != nil {
		s.remove()
		return nil, err
	}
	return s, nil
}

// connect returns a pool with the given settings.
func (s *server) connect(settings string) (*pgxpool.Pool, error) { return connectTo(s.Dir, settings) }

// connectTo is connect for whatever listens in dir.
func connectTo(dir, settings string) (*pgxpool.Pool, error) {
	return pgxpool.New(context.Background(), dbserver.PostgresAddress(dir)+" "+settings)
}

// remove ends the server at once, but not as a crash: that would leave shared memory on the machine.
func (s *server) remove() {
	_ = s.End(syscall.SIGQUIT) // fails if it was killed
	_ = os.RemoveAll(s.Dir)
}

var schemas struct {
	sync.Mutex
	count int
}

// newSchema returns the name of a schema with the tables, which nobody else uses.
func newSchema(t testing.TB, pool *pgxpool.Pool) string {
	t.Helper()
	schemas.Lock()
	schemas.count++
	name := fmt.Sprintf("Test's \"%d\"", schemas.count) // it has to be quoted
	schemas.Unlock()
	require.NoError(t, idempg.Migrate(t.Context(), pool, name))
	return name
}

// open returns a store until the test ends.
func open(t testing.TB, pool *pgxpool.Pool, c idempg.Config) *idempg.Store {
	t.Helper()
	store, err := idempg.Open(t.Context(), pool, c)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, store.Close()) })
	return store
}

// openImpatient returns a store whose Timeout is short. The machine may stand still for longer while it is opened, so that is tried until the
// store has its session.
func openImpatient(t testing.TB, pool *pgxpool.Pool, c idempg.Config) (store *idempg.Store) {
	t.Helper()
	require.Eventually(t, func() bool {
		opened, err := idempg.Open(t.Context(), pool, c)
		if err != nil {
			return false
		}
		if !strings.HasPrefix(opened.Owner(), "pg:") {
			_ = opened.Close()
			return false
		}
		store = opened
		return true
	}, time.Minute, time.Millisecond)
	t.Cleanup(func() { require.NoError(t, store.Close()) })
	return store
}
