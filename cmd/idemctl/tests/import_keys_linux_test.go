package tests

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// startPostgres starts a private server and returns a function that runs psql on it.
func startPostgres(t *testing.T) func(args ...string) string {
	dbserver.NeedPostgres(t)
	dir := needs.SocketDir(t)
	require.NoError(t, dbserver.InitPostgres(dir, ""))
	dbserver.Postgres(dir, "fsync=off").Run(t)
	return func(args ...string) string {
		psql := dbserver.PostgresProgram("psql", append(args, "-X", "-d", dbserver.PostgresAddress(dir))...)
		psql.Env = []string{"PGTZ=Asia/Kolkata"}
		out, err := psql.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return string(out)
	}
}

func (s *shop) importKeys(text string, flags ...string) {
	s.t.Helper()
	require.NoError(s.t, os.WriteFile(filepath.Join(s.dir, "keys"), []byte(text), 0o600))
	code, _, said := s.run(append([]string{"import", "keys"}, flags...)...)
	require.Zero(s.t, code, said)
}

func TestImportFromPsql(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	psql := startPostgres(t)
	psql("-c", `create table keys (idempotency_key text, response_body jsonb, raw bytea, status text, id serial,
			request_hash bytea default '\x01', created_at timestamptz default now(), expires_at timestamptz default '2099-01-02 03:04:05.678+00');
		insert into keys values ('paid', '{"to": "Zoë, \"Z\"\n"}', '\x00ff0d0a', 'SUCCESS'), ('bare', null, null, 'SUCCESS'),
			('open', null, null, 'PROCESSING'), ('declined', '{}', null, 'FAILED');
		update keys set expires_at = null where status = 'PROCESSING';
		update keys set expires_at = 'infinity' where status = 'FAILED'`)
	for _, args := range [][]string{
		{"-c", `\copy keys to stdout csv header`}, {"--csv", "-c", "table keys"}, {"-Atc", "select to_jsonb(keys) from keys"},
	} {
		s, service, dump := newShop(t), newWorks(t), psql(args...)
		close(service.let)
		s.importKeys(dump, "--scope", "shop")
		requireReplaysInGo(t, filepath.Join(s.dir, "idem.db"))

		s.importKeys(dump, "--scope", "run", "--column", "body=raw")
		code, out, said := s.run("run", "--key", "paid", "--", "false")
		require.Zero(t, code, said)
		require.Equal(t, "\x00\xff\r\n", out)

		f := s.proxy(service.URL, "--scope", "shop")
		require.Equal(t, answer{200, "replayed", `{"to": "Zoë, \"Z\"\n"}`}, post(t, f.url, "paid"))
		require.Equal(t, answer{500, "replayed", "{}"}, post(t, f.url, "declined"))
		require.Equal(t, http.StatusConflict, post(t, f.url, "bare").code)
		requireInterrupted(t, post(t, f.url, "open"))
		code, _, said = s.run("resolve", "shop/open", "--completed", "--status", "202", "--reason", "checked")
		require.Zero(t, code, said)
		require.Equal(t, answer{202, "replayed", ""}, post(t, f.url, "open"))
		require.Zero(t, service.count.Load())
	}
}

func requireReplaysInGo(t *testing.T, path string) {
	type receipt struct{ To string }
	ctx, errRan := t.Context(), errors.New("it ran")
	g, err := idem.Open(path)
	require.NoError(t, err)
	defer func() { require.NoError(t, g.Close()) }()
	pay := idem.Func(g, "shop", strings.Clone, func(context.Context, string) (receipt, error) { return receipt{}, errRan })
	for id, want := range map[string]error{"paid": nil, "bare": idem.ErrValueNotKept, "open": idem.ErrInterrupted, "declined": idem.ErrFailed, "new": errRan} {
		value, err := pay(ctx, id)
		require.ErrorIs(t, err, want, id)
		res, err := idem.DoTx(ctx, g, idem.Key{Scope: "shop", ID: id}, 7, func(context.Context, *idem.Tx) (receipt, error) { return receipt{}, errRan })
		require.ErrorIs(t, err, want, id)
		require.Equal(t, value, res.Value)
		if want == nil {
			require.Equal(t, "Zoë, \"Z\"\n", value.To)
			require.Equal(t, "2099-01-02T03:04:05.678Z", res.Record.ExpiresAt.Format(time.RFC3339Nano))
		}
	}
}

func TestImportTenantsIntoARunningProxy(t *testing.T) {
	t.Parallel()
	s, service := newShop(t), newWorks(t)
	close(service.let)
	scope := []string{"--scope", "shop", "--scope-header", "x-tenant"}
	f := s.proxy(service.URL, scope...)
	s.importKeys("tenant,key,status_code,body\nacme,k,402,no\nGlobex Inc,k,204,dropped\n", scope...)
	s.importKeys("k\n", "--scope", "shop:listed", "--status", "200", "--tz", "europe/berlin")
	for tenant, want := range map[string]answer{
		"acme": {402, "replayed", "no"}, "Globex Inc": {204, "replayed", ""}, "listed": {200, "replayed", ""}, "other": {201, "executed", "done"},
	} {
		r := request(t, http.MethodPost, f.url, `"k"`, "x")
		r.Header.Set("X-Tenant", tenant)
		got, err := send(r)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}
