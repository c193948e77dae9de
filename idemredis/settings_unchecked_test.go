package idemredis_test

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/rueidis"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemredis"
)

// faulty is the client of a single server that fails one command, with an answer or by silence.
type faulty struct {
	rueidis.Client
	command, answer string
}

func (c faulty) Nodes() map[string]rueidis.Client { return map[string]rueidis.Client{"faulty": c} }

func (c faulty) Do(ctx context.Context, command rueidis.Completed) rueidis.RedisResult {
	switch {
	case !strings.HasPrefix(strings.Join(command.Commands(), " "), c.command):
	case c.answer == "":
		<-ctx.Done()
	default:
		command = c.B().Arbitrary("EVAL", "return {err = ARGV[1]}", "0", c.answer).Build()
	}
	return c.Client.Do(ctx, command)
}

func TestCheckThatCannotBeMadeFailsOpen(t *testing.T) {
	t.Parallel()
	client := startServer(t).client()
	for _, c := range []struct {
		command, answer string
		opens           bool
	}{
		{"CONFIG", "ERR unknown command 'CONFIG', with args beginning with: 'GET'", true},
		{"CONFIG", "NOPERM User app has no permissions to run the 'config|get' command", true},
		{"CONFIG", "ERR Unsupported CONFIG parameter: appendfsync", true},
		{"CONFIG", "ERR max number of clients reached", false},
		{"CONFIG", "BUSY Redis is busy running a script", false},
		{"CONFIG", "", false},
		{"INFO", "ERR unknown command 'INFO'", false},
		{"INFO", "", false},
		{"INFO replication", "", false},
	} {
		config := idemredis.Config{Timeout: time.Second}
		if c.opens {
			open(t, faulty{client, c.command, c.answer}, idemredis.Config{})
			continue
		}
		_, err := idemredis.Open(t.Context(), faulty{client, c.command, c.answer}, config)
		require.ErrorContains(t, err, " with "+strings.Fields(c.command)[0], c)
		if c.answer == "" {
			require.ErrorIs(t, err, idem.ErrUnavailable, c)
		}
	}
}

func TestEveryDeploymentNeedsInfo(t *testing.T) {
	t.Parallel()
	for name, start := range deployments {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, options := start(t)
			client := newClient(t, smallClient(options))
			s.must("ACL", "SETUSER", "default", "-config")
			open(t, client, idemredis.Config{})
			s.must("ACL", "SETUSER", "default", "-info")
			_, err := idemredis.Open(t.Context(), client, idemredis.Config{AcceptCrashLoss: true})
			require.ErrorContains(t, err, "grant the ACL rules")
			cache := open(t, client, idemredis.Config{AcceptLoss: true})
			_, err = open(t, client, idemredis.Config{ReadIfUnfit: true}).Create(t.Context(), record(cache, "a"))
			require.ErrorIs(t, err, idem.ErrReadOnly)
		})
	}
}

func TestOnlyAReplicaMayStayUnchecked(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, 1)
	open(t, c.client(t), idemredis.Config{}) // a Cluster lists a replica only after its first write
	var client rueidis.Client
	require.Eventually(t, func() bool {
		client = c.client(t)
		return len(client.Nodes()) == len(c.nodes)
	}, time.Minute, 200*time.Millisecond)
	withRole := func(role string) *server {
		return c.nodes[slices.IndexFunc(c.nodes, func(s *server) bool { return strings.Contains(s.must("INFO"), "role:"+role) })]
	}
	primary, replica := withRole("master"), withRole("slave")
	replica.Kill()
	var log strings.Builder
	store, err := idemredis.Open(t.Context(), client, idemredis.Config{Timeout: 2 * time.Second, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	require.NoError(t, err)
	require.NoError(t, store.Close())
	require.Contains(t, log.String(), "the settings of a replica could not be checked")

	primary.must("ACL", "SETUSER", "default", "-info")
	_, err = idemredis.Open(t.Context(), client, idemredis.Config{Timeout: time.Second})
	require.ErrorContains(t, err, "NOPERM")
}
