package tests

import (
	"context"
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/cli"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/worklist"
	"github.com/idembolt/idem/internal/testkit/needs"
)

func TestEachSearchesForOrphansWithoutReadingInterruptedItems(t *testing.T) {
	t.Parallel()
	path := filepath.Join(needs.SocketDir(t), "idem.db")
	g, err := idem.Open(path, admin.Socket(admin.Config{}))
	require.NoError(t, err)
	defer func() { require.NoError(t, g.Close()) }()
	store, key := g.Store(), idem.Key{Scope: "s", ID: "cut"}
	var reads atomic.Int64
	socket := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", path+admin.SocketSuffix)
	}}
	defer socket.CloseIdleConnections()
	meter := httptest.NewServer(&httputil.ReverseProxy{Transport: socket, Rewrite: func(r *httputil.ProxyRequest) {
		if r.In.Method == http.MethodGet && r.In.URL.Query().Get("key") == key.String() {
			reads.Add(1)
		}
		r.SetURL(&url.URL{Scheme: "http", Host: "idem"})
	}})
	defer meter.Close()
	each := func(list string) (code int, said string) {
		var out strings.Builder
		args := []string{"each", "--addr", meter.URL, "--scope", "s", "--", "true"}
		return cli.Run(t.Context(), args, strings.NewReader(list), &out, &out, func(string) string { return "" }), out.String()
	}
	code, said := each("done\n")
	require.Zero(t, code, said)

	// What a killed call leaves.
	const killed = "a process that has gone"
	began := time.Now().Add(-time.Hour)
	_, err = store.Create(t.Context(), idem.Record{
		Key: key, State: idem.Processing, Kind: kind.Run, Attempt: 1, Owner: killed, OnInterrupted: idem.RecoveryFailClosed,
		CreatedAt: began, StartedAt: began, UpdatedAt: began, LeaseUntil: began.Add(time.Minute), ExpiresAt: began.Add(1000 * 24 * time.Hour),
	})
	require.NoError(t, err)
	batch, err := store.Get(t.Context(), idem.Key{Scope: kind.EachCommand, ID: "s"})
	require.NoError(t, err)
	batch.Value, err = json.Marshal(worklist.Stored{Process: killed})
	require.NoError(t, err)
	_, err = store.Swap(t.Context(), batch.Version, batch)
	require.NoError(t, err)

	code, said = each("cut\n")
	require.Equal(t, 76, code, said)
	require.Contains(t, said, "1 interrupted")
	afterKill := reads.Swap(0)
	require.Positive(t, afterKill)

	code, said = each("cut\n") // the last call has ended, so this one does not search
	require.Equal(t, 76, code, said)
	require.Equal(t, reads.Load(), afterKill)
}
