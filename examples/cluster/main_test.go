package main

import (
	"bytes"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
	_ "github.com/idembolt/idem/internal/testkit/steadyhttp"
)

// TestMain lets the test program be the services, their job and a backfill, too.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && (os.Args[1] == "serve" || os.Args[1] == "move") {
		main()
		return
	}
	if len(os.Args) > 1 && os.Args[1] == "backfill" {
		backfillMain(os.Args[2:])
		return
	}
	os.Exit(m.Run())
}

func needServer(t testing.TB, engine string) {
	t.Helper()
	switch engine {
	case "postgresql":
		dbserver.NeedPostgres(t)
	case "redis":
		dbserver.NeedRedis(t)
	}
}

// TestKilledAndPaused is what the README begins with, for some seconds.
func TestKilledAndPaused(t *testing.T) {
	needs.Time(t)
	for name := range engines {
		t.Run(name, func(t *testing.T) {
			needServer(t, name)
			var out bytes.Buffer
			err := run(t.Context(), []string{"--engine", name, "--for", "10s", "--port", "0"}, &out)
			t.Log(out.String())
			require.NoError(t, err)
			require.Contains(t, out.String(), "every promise was kept")
		})
	}
}

// TestMoveUnderLoad takes the records from a file to PostgreSQL, on to Redis and back, while clients pay and all that takes part is killed,
// paused and cut off.
func TestMoveUnderLoad(t *testing.T) {
	needs.Time(t)
	needServer(t, "postgresql")
	needServer(t, "redis")
	var out bytes.Buffer
	err := run(t.Context(), []string{"--engine", "file", "--move-to", "postgresql,redis,file", "--for", "0s", "--port", "0"}, &out)
	t.Log(out.String())
	require.NoError(t, err)
	require.Contains(t, out.String(), "the records moved 3 times")
	require.Contains(t, out.String(), "every promise was kept")
}

// TestForgottenKey has the store forget a key that was used: the book finds out.
func TestForgottenKey(t *testing.T) {
	needServer(t, "redis")
	c, err := startCluster(t.Context(), []string{"redis"}, 0)
	require.NoError(t, err)
	defer os.RemoveAll(c.dir)
	defer c.stop()
	var out bytes.Buffer
	kept := newBook(&out)
	kept.serve(c.provider)
	all := &clients{http: http.DefaultClient, services: c.addresses}
	in := kept.add()
	all.pay(t.Context(), in)
	all.pay(t.Context(), in)
	require.False(t, kept.Broken(), out.String())

	store, err := admin.Connect(t.Context(), http.DefaultClient, c.addresses[1]+"/idem/")
	require.NoError(t, err)
	rec, err := store.Get(t.Context(), idem.Key{Scope: scope, ID: in.Key})
	require.NoError(t, err)
	require.NoError(t, store.Delete(t.Context(), rec.Key, rec.Version))
	require.Eventually(t, func() bool { // a service may repeat what it remembers until it has heard of the deletion
		all.pay(t.Context(), in)
		return kept.Broken()
	}, time.Minute, time.Millisecond)
	require.Contains(t, out.String(), "invoice-0 took effect 2 times, 1 allowed")
	require.Contains(t, out.String(), "invoice-0 was acknowledged, and is now executed")
}
