package idemredis_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/internal/testkit/dbserver"
)

func TestOpenRejectsCrashLoss(t *testing.T) {
	t.Parallel()
	for found, settings := range map[string][]string{
		"appendonly no and appendfsync everysec": {"--appendonly", "no", "--appendfsync", "everysec", "--save", "3600 1"},
		"appendonly no":                          {"--appendonly", "no"},
		"appendfsync everysec":                   {"--appendfsync", "everysec"},
		"appendfsync no":                         {"--appendfsync", "no"},
		"no-appendfsync-on-rewrite yes":          {"--no-appendfsync-on-rewrite", "yes"},
	} {
		t.Run(found, func(t *testing.T) {
			t.Parallel()
			server := startServer(t, settings...)
			client := server.client()
			_, err := idemredis.Open(t.Context(), client, idemredis.Config{})
			require.ErrorIs(t, err, idemredis.ErrUnsafe)
			require.ErrorContains(t, err, "has "+found+":")
			require.Equal(t, "0", server.must("DBSIZE"))

			accepting := open(t, client, idemredis.Config{AcceptCrashLoss: true})
			require.Empty(t, accepting.Warnings(t.Context()))
			require.Contains(t, strings.Join(accepting.Notes(t.Context()), "\n"), found)
			front := open(t, client, idemredis.Config{AcceptLoss: true})
			require.Empty(t, append(front.Warnings(t.Context()), front.Notes(t.Context())...))

			printed := strings.Split(err.Error(), "`")[1]
			server.must(strings.Fields(printed)...)
			open(t, client, idemredis.Config{})
			require.Empty(t, accepting.Notes(t.Context()))
		})
	}
}

func TestEveryDeploymentNeedsPersistence(t *testing.T) {
	t.Parallel()
	for name, start := range deployments {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, options := start(t)
			s.must("CONFIG", "SET", "appendfsync", "everysec")
			_, err := idemredis.Open(t.Context(), newClient(t, smallClient(options)), idemredis.Config{})
			require.ErrorIs(t, err, idemredis.ErrUnsafe)
		})
	}
}

func TestReplicasDoNotReplacePersistence(t *testing.T) {
	t.Parallel()
	primary, _, _ := startPair(t)
	primary.must("CONFIG", "SET", "appendonly", "no")
	_, err := idemredis.Open(t.Context(), primary.client(), idemredis.Config{Replicas: 1})
	require.ErrorIs(t, err, idemredis.ErrUnsafe)
}

func TestPersistenceWithoutConfigGet(t *testing.T) {
	t.Parallel()
	open(t, startServer(t, "--rename-command", "CONFIG", "").client(), idemredis.Config{})
	client := startServer(t, "--appendonly", "no", "--rename-command", "CONFIG", "").client()
	_, err := idemredis.Open(t.Context(), client, idemredis.Config{})
	require.ErrorIs(t, err, idemredis.ErrUnsafe)
	require.ErrorContains(t, err, "has appendonly no:")
}

// While a server loads its append-only file, INFO reports that it has none.
func TestLoadingServerIsNotUnsafe(t *testing.T) {
	t.Parallel()
	for name, rule := range map[string]string{"with CONFIG GET": "+config", "without CONFIG GET": "-config"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startServer(t, "--enable-debug-command", "yes", "--rdbcompression", "no",
				"--key-load-delay", "10000", "--loading-process-events-interval-bytes", "1024")
			client := s.client()
			reports := func(field string) func() bool {
				return func() bool { return strings.Contains(s.must("INFO", "persistence"), "\n"+field) }
			}
			s.must("EVAL", "for n = 1, 10000 do redis.call('SET', n, string.rep('x', 1024)) end", "0")
			s.must("BGREWRITEAOF")
			require.Eventually(t, reports("aof_rewrite_in_progress:0"), time.Minute, 10*time.Millisecond)
			s.must("ACL", "SETUSER", "default", rule)
			reload := dbserver.RedisProgram("cli", "-s", s.socket(), "DEBUG", "LOADAOF")
			require.NoError(t, reload.Start())
			defer func() { s.Kill(); _ = reload.Wait() }()
			require.Eventually(t, reports("loading:1"), time.Minute, 10*time.Millisecond)

			_, err := idemredis.Open(t.Context(), client, idemredis.Config{Timeout: time.Second})
			require.ErrorIs(t, err, idem.ErrUnavailable)
		})
	}
}
