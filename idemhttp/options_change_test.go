package idemhttp_test

import (
	"cmp"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

type options = []idemhttp.Option

// delivery is a JSON request and the options of the deployment that receives it. Empty fields have
// defaults.
type delivery struct {
	opts                     options
	url, route, body, caller string
	key                      string
}

func (d delivery) send(t *testing.T, guard *idem.Guard, handler http.HandlerFunc) answer {
	t.Helper()
	r := httptest.NewRequestWithContext(t.Context(), http.MethodPost,
		cmp.Or(d.url, "http://old.test/orders"), strings.NewReader(cmp.Or(d.body, `{"id":1}`)))
	r.Pattern = cmp.Or(d.route, "POST /orders")
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Authorization", cmp.Or(d.caller, "Bearer a"))
	r.Header.Set(idemhttp.HeaderKey, cmp.Or(d.key, "k"))
	w := httptest.NewRecorder()
	protect(t, guard, handler, d.opts...).ServeHTTP(w, r)
	return answer{status: w.Code, header: w.Header(), body: w.Body.String()}
}

// receipts returns a handler that counts its runs.
func receipts(runs *int) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		*runs++
		_, _ = io.WriteString(w, "receipt")
	}
}

func TestRetryAfterHostOrRouteIsNoLongerCompared(t *testing.T) {
	t.Parallel()
	const moved, renamed = "http://new.test/orders", "POST /{kind}"
	anyHost := options{idemhttp.CompareHost(false)}
	anyRoute := options{idemhttp.CompareRoute(false)}
	both := slices.Concat(anyHost, anyRoute)
	retries := map[string]struct {
		retry   delivery
		differs string // the end of the one part that a mismatch names, or "" for a replay
	}{
		"same host":      {delivery{opts: anyHost}, ""},
		"other host":     {delivery{opts: anyHost, url: moved}, ""},
		"same route":     {delivery{opts: anyRoute}, ""},
		"other route":    {delivery{opts: anyRoute, route: renamed}, ""},
		"both":           {delivery{opts: both, url: moved, route: renamed}, ""},
		"compared route": {delivery{opts: anyHost, route: renamed}, "route"},
		"compared host":  {delivery{opts: anyRoute, url: moved}, "host"},
		"other path":     {delivery{opts: both, url: moved + "/1"}, "path"},
		"other query":    {delivery{opts: both, url: moved + "?a=1"}, "query"},
		"other caller":   {delivery{opts: both, caller: "Bearer b"}, "credentials"},
		"other body":     {delivery{opts: both, url: moved, body: `{"id":2}`}, "id"},
	}
	for mode, option := range map[string]options{
		"whole body":    nil,
		"chosen fields": {idemhttp.IgnoreFields("sent")},
		"webhook":       {idemhttp.Webhook(nil)},
	} {
		for name, tt := range retries {
			t.Run(mode+"/"+name, func(t *testing.T) {
				t.Parallel()
				common := slices.Concat(option, options{idemhttp.Credentials("Authorization")})
				guard, runs, retry := newGuard(t), 0, tt.retry
				retry.opts = slices.Concat(common, retry.opts)

				delivery{opts: common}.send(t, guard, receipts(&runs))
				got := retry.send(t, guard, receipts(&runs))

				require.Equal(t, 1, runs)
				if tt.differs == "" {
					require.Equal(t, idemhttp.StatusReplayed, got.said())
					require.Equal(t, "receipt", got.body)
					return
				}
				require.Equal(t, idemhttp.StatusMismatch, got.said())
				parts := got.problem(t).Parts
				require.Len(t, parts, 1)
				require.True(t, strings.HasSuffix(parts[0], tt.differs), parts)
			})
		}
	}
}

// The first release compared the route but not the host, and stored no OnInterrupted.
func TestUncomparedHostOrRouteInARecordOfTheFirstRelease(t *testing.T) {
	t.Parallel()
	const moved, renamed = "http://new.test/orders", "POST /{kind}"
	guard, runs := newGuard(t), 0
	delivery{opts: options{idemhttp.CompareHost(false)}}.send(t, guard, receipts(&runs))
	rec, err := guard.Store().Get(t.Context(), idem.Key{Scope: "test", ID: "k"})
	require.NoError(t, err)
	rec.OnInterrupted = 0
	_, err = guard.Store().Swap(t.Context(), rec.Version, rec)
	require.NoError(t, err)

	neither := options{idemhttp.CompareHost(false), idemhttp.CompareRoute(false)}
	for _, tt := range []struct {
		retry delivery
		want  idemhttp.Status
	}{
		{delivery{url: moved}, idemhttp.StatusReplayed},
		{delivery{route: renamed}, idemhttp.StatusMismatch},
		{delivery{opts: neither, url: moved, route: renamed}, idemhttp.StatusReplayed},
		{delivery{opts: neither, body: `{"id":2}`}, idemhttp.StatusMismatch},
		{delivery{opts: neither, url: moved + "?a=1"}, idemhttp.StatusMismatch},
	} {
		require.Equal(t, tt.want, tt.retry.send(t, guard, receipts(&runs)).said(), tt.retry)
	}
	require.Equal(t, 1, runs)
}

// These are the changes that the documentation of the options warns about.
func TestRetryAfterOptionsChange(t *testing.T) {
	t.Parallel()
	const (
		capitals = "8E03978E-40D5-43DD-BC93-6894A57F9324"
		reruns   = idemhttp.StatusExecuted
		replays  = idemhttp.StatusReplayed
		rejected = idemhttp.StatusMismatch
	)
	keyed := func(names ...string) options { return options{idemhttp.KeyFields(names...)} }
	ignoring := func(names ...string) options { return options{idemhttp.IgnoreFields(names...)} }
	callers := func(names ...string) options { return options{idemhttp.Credentials(names...)} }
	hook := func(opts options) options { return append(slices.Clip(opts), idemhttp.Webhook(nil)) }
	uuid := options{idemhttp.RequireUUID(true)}
	anyHost := options{idemhttp.CompareHost(false)}
	anyRoute := options{idemhttp.CompareRoute(false)}
	rich := delivery{url: "/orders?t=1&u=2", body: `{"id":1,"n":2,"m":{"a":3,"b":4}}`}
	for name, tt := range map[string]struct {
		request       delivery
		before, after options
		want          idemhttp.Status
	}{
		"UUID required":          {delivery{key: capitals}, nil, uuid, reruns},
		"UUID no longer":         {delivery{key: capitals}, uuid, nil, reruns},
		"UUID in lower case":     {delivery{key: strings.ToLower(capitals)}, nil, uuid, replays},
		"optional part":          {rich, keyed("id"), keyed("id", "x?"), reruns},
		"earlier alternative":    {rich, keyed("id"), keyed("x|id"), reruns},
		"later alternative":      {rich, keyed("id"), keyed("id|x"), replays},
		"alternative, colon":     {delivery{body: `{"id":"a:b"}`}, keyed("id"), keyed("id|x"), reruns},
		"quoted header":          {delivery{key: `"k"`}, nil, keyed("header:Idempotency-Key"), reruns},
		"host compared":          {rich, anyHost, nil, rejected},
		"route compared":         {rich, anyRoute, nil, rejected},
		"webhook, host":          {rich, hook(anyHost), hook(nil), replays},
		"webhook, route":         {rich, hook(anyRoute), hook(nil), replays},
		"credentials added":      {rich, nil, callers("Authorization"), rejected},
		"credentials removed":    {rich, callers("Authorization"), nil, rejected},
		"credentials extended":   {rich, callers("Authorization"), callers("Authorization", "X"), rejected},
		"credentials reordered":  {rich, callers("X", "Authorization"), callers("Authorization", "X"), rejected},
		"field ignored":          {rich, nil, ignoring("n"), replays},
		"one more field ignored": {rich, ignoring("n"), ignoring("n", "m"), rejected},
		"no field ignored":       {rich, ignoring("n"), nil, rejected},
		"all fields compared":    {rich, options{idemhttp.CompareFields("id")}, nil, rejected},
		"webhook, top level":     {rich, hook(ignoring("n")), hook(ignoring("n", "m")), replays},
		"webhook, whole query":   {rich, hook(ignoring("n")), hook(ignoring("n", "query:*")), replays},
		"webhook, nested field":  {rich, hook(ignoring("n")), hook(ignoring("n", "m.a")), rejected},
		"webhook, parameter":     {rich, hook(ignoring("n")), hook(ignoring("n", "query:t")), rejected},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			guard, runs, first, retry := newGuard(t), 0, tt.request, tt.request
			first.opts, retry.opts = tt.before, tt.after
			require.Equal(t, idemhttp.StatusExecuted, first.send(t, guard, receipts(&runs)).said())
			runs = 0
			require.Equal(t, tt.want, retry.send(t, guard, receipts(&runs)).said())
			require.Equal(t, tt.want == reruns, runs > 0)
		})
	}
}

func TestEachAlternativeHasSeparateKeys(t *testing.T) {
	t.Parallel()
	guard, runs, opts := newGuard(t), 0, options{idemhttp.KeyFields("a|b")}
	for _, body := range []string{`{"a":"ev-1"}`, `{"b":"ev-1"}`, `{"b":"ev-1"}`} {
		delivery{opts: opts, body: body}.send(t, guard, receipts(&runs))
	}
	require.Equal(t, 2, runs)
}

func TestWebhookReplaysAFailureStoredWithoutIt(t *testing.T) {
	t.Parallel()
	for _, status := range []int{http.StatusBadRequest, http.StatusInternalServerError} {
		guard, runs := newGuard(t), 0
		delivery{}.send(t, guard, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
		got := delivery{opts: options{idemhttp.Webhook(nil)}}.send(t, guard, receipts(&runs))
		require.Equal(t, status, got.status)
		require.Zero(t, runs)
	}
}
