//go:build unix

package tests

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/migrate"
)

// TestAddr works on the store of a service that serves the API behind a token, as over a network.
func TestAddr(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	g, err := idem.Open(filepath.Join(s.dir, "served.db"))
	require.NoError(t, err)
	defer g.Close()
	key := idem.Key{Scope: "charge", ID: "7"}
	_, err = idem.Do(t.Context(), g, key, nil, func(context.Context, *idem.Attempt) (string, error) { return "", idem.Unknown(errors.New("no answer")) })
	require.ErrorIs(t, err, idem.ErrInterrupted)
	api := admin.New(g, admin.Config{})
	defer api.Close()
	mux := http.NewServeMux()
	mux.Handle("/idem/", http.StripPrefix("/idem", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer secret" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		api.ServeHTTP(w, r)
	})))
	service := httptest.NewServer(mux)
	defer service.Close()
	addr, token := service.URL+"/idem/", filepath.Join(s.dir, "token")
	require.NoError(t, os.WriteFile(token, []byte("\ufeffsecret\r\n"), 0o600))
	call := func(args ...string) (int, string, string) {
		return s.run(append(args, "--addr", addr, "--token-file", token)...)
	}

	code, out, errOut := call("ls", "--state", "interrupted", "-o", "name")
	require.Zero(t, code, errOut)
	require.Equal(t, "charge/7\n", out)
	code, _, errOut = call("get", "charge/7")
	require.Zero(t, code, errOut)
	require.Contains(t, errOut, "idemctl --addr "+addr+" --token-file "+token+" resolve charge/7", "to be pasted")
	code, _, errOut = call("resolve", "charge/7", "--completed", "--reason", "asked")
	require.Zero(t, code, errOut)
	rec, err := g.Store().Get(t.Context(), key)
	require.NoError(t, err)
	require.Equal(t, idem.Completed, rec.State)
	for _, command := range []string{"stats", "doctor", "check", "compact", "info"} {
		code, _, errOut = call(command)
		require.Zero(t, code, errOut)
	}

	for _, tt := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"ls", "--addr", addr}, 6, "authentication failed: 401 Unauthorized\nTry: check the bearer token in --token-file"},
		{[]string{"ls", "--addr", service.URL, "--token-file", token}, 6, "404 Not Found\nTry: --addr with the path at which the service mounts"},
		{[]string{"ls", "--addr", "http://127.0.0.1:1/"}, 6, "refused"},
		{[]string{"ls", "--addr", "http://shop.example/idem/"}, 2, "must be unix:///PATH.sock, https"},
		{[]string{"ls", "--addr", addr, "--db", "idem.db"}, 2, "mutually exclusive"},
		{[]string{"ls", "--addr", addr, "--token-file", "none"}, 1, "no such file"},
		{[]string{"run", "--key", "a", "--addr", addr, "--token-file", token, "--", "true"}, 125, "does not reveal the secret"},
		{[]string{"each", "--scope", "a", "--dry-run", "--addr", addr, "--token-file", token, "--", "true"}, 125, "does not reveal the secret"},
		{[]string{"reset-journal", "--yes", "--addr", addr, "--token-file", token}, 2, "needs the store's file"},
		{[]string{"snapshot", "copy.db", "--addr", addr, "--token-file", token}, 1, "through the admin socket"},
	} {
		code, _, errOut := s.run(tt.args...)
		require.Equal(t, tt.code, code, "%v: %s", tt.args, errOut)
		require.Contains(t, errOut, tt.want)
		require.NotContains(t, errOut, "secret\n")
	}
}

// remoteServer is a store whose server is set up badly.
type remoteServer struct{ *idem.MemoryStore }

func (remoteServer) Warnings(context.Context) []string { return []string{"the server has no disk"} }

// TestAddrWithoutFile works on a store that is no file, as those in Redis and PostgreSQL are.
func TestAddrWithoutFile(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	store := remoteServer{idem.NewMemoryStore(idem.MemoryConfig{})}
	g, err := idem.New(store)
	require.NoError(t, err)
	defer g.Close()
	for _, id := range []string{"1", "2", "3"} {
		_, err = idem.Do(t.Context(), g, idem.Key{Scope: "charge", ID: id}, nil, func(context.Context, *idem.Attempt) (string, error) { return "", nil })
		require.NoError(t, err)
	}
	_, err = idem.Do(t.Context(), g, idem.Key{Scope: "refund", ID: "1"}, nil, func(context.Context, *idem.Attempt) (string, error) {
		return "", idem.Unknown(errors.New("no answer"))
	})
	require.ErrorIs(t, err, idem.ErrInterrupted)
	api := admin.New(g, admin.Config{})
	defer api.Close()
	service := httptest.NewServer(api)
	defer service.Close()

	for _, tt := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"ls", "--limit", "2"}, 0, "first 2 records in " + service.URL + "/; continue with --after charge/2"},
		{[]string{"stats"}, 0, service.URL + "/   4 records\n"},
		{[]string{"report"}, 0, service.URL + "/: 4 records, "},
		{[]string{"doctor"}, 4, "get refund/1"},
		{[]string{"resolve", "refund/1", "--completed", "--reason", "asked"}, 0, "refund/1"},
		{[]string{"doctor"}, 0, "the server has no disk"},
		{[]string{"get", "refund/1"}, 0, "asked"},
		{[]string{"info"}, 0, service.URL},
		{[]string{"export", "--records-only"}, 0, `"damaged":0,"version":9,`},
		{[]string{"export"}, 1, "only through its socket"},
		{[]string{"export", "--with-secret"}, 1, "only through its socket"},
		{[]string{"check"}, 1, "is not a file"},
		{[]string{"purge", "--prefix", "charge/", "--dry-run"}, 0, "3 records in " + service.URL + "/ would be deleted"},
		{[]string{"purge", "--prefix", "charge/", "--yes"}, 0, "Deleted 3 records.\n"},
	} {
		code, out, errOut := s.run(append(tt.args, "--addr", service.URL)...)
		require.Equal(t, tt.code, code, "%v: %s", tt.args, errOut)
		require.Contains(t, out+errOut, tt.want, "%v", tt.args)
	}
	for rec := range store.Scan(t.Context(), idem.Query{}) {
		require.Equal(t, "refund/1", rec.Key.String())
	}
}

// TestSocketDuringMigration works on a file whose records are still in the old store.
func TestSocketDuringMigration(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	old := idem.NewMemoryStore(idem.MemoryConfig{})
	file, err := idem.OpenBoltStore(t.Context(), filepath.Join(needs.SocketDir(t), "new.db"), idem.BoltConfig{Secret: old.Secret()})
	require.NoError(t, err)
	defer func() { require.NoError(t, file.Close()) }()
	both, err := migrate.Move(t.Context(), old, file)
	require.NoError(t, err)
	g, err := idem.Start(both, admin.Socket(admin.Config{}))
	require.NoError(t, err)
	defer func() { require.NoError(t, g.Close()) }()
	_, err = idem.Do(t.Context(), g, idem.Key{Scope: "charge", ID: "1"}, nil, func(context.Context, *idem.Attempt) (string, error) { return "", nil })
	require.NoError(t, err)
	require.NoError(t, both.Switch(t.Context()))

	for _, tt := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"get", "charge/1"}, 0, "A migration is copying"},
		{[]string{"purge", "--prefix", "charge/", "--yes"}, 0, "Deleted 1 record."},
		{[]string{"stats"}, 0, "0 records"},
		{[]string{"check"}, 0, "OK"},
		{[]string{"compact", "--dry-run"}, 1, "being migrated"},
		{[]string{"snapshot", filepath.Join(t.TempDir(), "copy.db")}, 1, "during a migration"},
	} {
		code, out, errOut := s.run(append(tt.args, "--db", file.Path())...)
		require.Equal(t, tt.code, code, "%v: %s", tt.args, errOut)
		require.Contains(t, out+errOut, tt.want, "%v", tt.args)
	}
}

// unfitServer is a store on whose server no work can run.
type unfitServer struct{ remoteServer }

func (unfitServer) Unfit() bool { return true }

func TestDoctorFailsOnAnUnfitServer(t *testing.T) {
	t.Parallel()
	g, err := idem.New(unfitServer{remoteServer{idem.NewMemoryStore(idem.MemoryConfig{})}})
	require.NoError(t, err)
	defer g.Close()
	api := admin.New(g, admin.Config{})
	defer api.Close()
	service := httptest.NewServer(api)
	defer service.Close()

	code, out, _ := newShop(t).run("doctor", "--addr", service.URL)
	require.Equal(t, 1, code)
	require.Contains(t, out, "no work can run on this server")
}
