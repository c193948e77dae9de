package tests

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/admin/ui"
	"github.com/idembolt/idem/cmd/idemctl/internal/cli"
	"github.com/idembolt/idem/idemhttp"
)

// desk is a store with one key, and the three ways to resolve it.
type desk struct {
	*testing.T
	db    string
	guard *idem.Guard
	key   idem.Key
}

// ruling is a resolution as an operator enters it.
type ruling struct {
	outcome, value string
	status         int
}

func newDesk(t *testing.T) *desk {
	t.Helper()
	d := &desk{T: t, db: filepath.Join(t.TempDir(), "idem.db"), key: idem.Key{Scope: "s", ID: "k-8e03978e-40d5-43e8-bc93-6894a57f9324"}}
	var err error
	d.guard, err = idem.OpenShared(d.db)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, d.guard.Close()) })
	return d
}

func (d *desk) idemctl(stdin string, args ...string) (code int, stdout, stderr string) {
	var out, errOut strings.Builder
	env := map[string]string{"IDEM_DB": d.db}
	code = cli.Run(d.Context(), args, strings.NewReader(stdin), &out, &errOut, func(name string) string { return env[name] })
	return code, out.String(), errOut.String()
}

func (d *desk) request(h http.Handler, method, target, contentType, body string) *httptest.ResponseRecorder {
	r, w := httptest.NewRequestWithContext(d.Context(), method, target, strings.NewReader(body)), httptest.NewRecorder()
	r.Header.Set("Content-Type", contentType)
	r.Header.Set("Idempotency-Key", d.key.ID)
	h.ServeHTTP(w, r)
	return w
}

// interrupt makes the key's finished attempt one that recorded no outcome.
func (d *desk) interrupt() {
	rec, err := d.guard.Store().Get(d.Context(), d.key)
	require.NoError(d, err)
	rec.State, rec.Value = idem.Interrupted, nil
	_, err = d.guard.Store().Swap(d.Context(), rec.Version, rec)
	require.NoError(d, err)
}

func (d *desk) byCLI(r ruling) {
	args := map[string][]string{"completed": {"--completed"}, "failed": {"--failed", "declined"}, "released": {"--retry"}}[r.outcome]
	if r.value != "" {
		args = append(args, "--value-file", "-")
	}
	if r.status != 0 {
		args = append(args, "--status", strconv.Itoa(r.status))
	}
	code, _, stderr := d.idemctl(r.value, append([]string{"resolve", d.key.String(), "--reason", "checked"}, args...)...)
	require.Zero(d, code, stderr)
}

func (d *desk) byAPI(r ruling) {
	value := json.RawMessage(r.value)
	if r.value != "" && !json.Valid(value) {
		value = json.RawMessage(strconv.Quote(r.value))
	}
	body, err := json.Marshal(struct {
		Verdict string          `json:"verdict"`
		Value   json.RawMessage `json:"value,omitempty"`
		Status  int             `json:"status,omitempty"`
		Error   string          `json:"error"`
		Reason  string          `json:"reason"`
	}{r.outcome, value, r.status, "declined", "checked"})
	require.NoError(d, err)
	h := admin.New(d.guard, admin.Config{})
	defer func() { require.NoError(d, h.Close()) }()
	w := d.request(h, http.MethodPost, "/v1/settle?key="+d.key.String(), "application/json", string(body))
	require.Equal(d, http.StatusOK, w.Code, w.Body)
}

func (d *desk) byUI(r ruling) {
	rec, err := d.guard.Store().Get(d.Context(), d.key)
	require.NoError(d, err)
	form := url.Values{
		"key": {d.key.String()}, "version": {strconv.FormatUint(rec.Version, 10)}, "value": {r.value}, "message": {"declined"},
		"verdict": {strings.Replace(r.outcome, "released", "retry", 1)}, "reason": {"checked"}, "sure": {"yes"},
	}
	if r.status != 0 {
		form.Set("status", strconv.Itoa(r.status))
	}
	h := ui.New(d.guard, ui.Config{AllowWrites: true})
	defer func() { require.NoError(d, h.Close()) }()
	w := d.request(h, http.MethodPost, "/settle", "application/x-www-form-urlencoded", form.Encode())
	require.Equal(d, http.StatusSeeOther, w.Code, w.Body)
}

func (d *desk) callRun() string {
	code, stdout, stderr := d.idemctl("", "run", "-q", "--scope", d.key.Scope, "--key", d.key.ID, "--", "/bin/echo", "ran")
	return fmt.Sprintf("exit %d: %s%s", code, stdout, stderr)
}

func (d *desk) callHTTP() string {
	protect, err := idemhttp.New(d.guard, func(*http.Request) (string, error) { return d.key.Scope, nil })
	require.NoError(d, err)
	h := protect(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("ran")) }))
	w := d.request(h, http.MethodPost, "/orders", "application/json", "{}")
	return fmt.Sprintf("%d %s %s", w.Code, w.Header().Get("Content-Type"), w.Body)
}

func (d *desk) callDo(input any, opts ...idem.CallOption) string {
	res, err := idem.Do(d.Context(), d.guard, d.key, input, func(context.Context, *idem.Attempt) (string, error) { return "ran", nil }, opts...)
	switch {
	case errors.Is(err, idem.ErrValueNotKept):
		return "not kept"
	case err != nil:
		return err.Error()
	}
	return res.Value
}

func TestEveryResolverReplaysAlike(t *testing.T) {
	t.Parallel()
	plain := func(d *desk) string { return d.callDo(nil) }
	rpc := func(d *desk) string { return d.callDo(idem.Parts{{Name: "method"}}, idem.WithKind("rpc")) } // as idemrpc claims
	for name, c := range map[string]struct {
		call func(*desk) string
		ruling
		want string // a regular expression
	}{
		"run completed":   {(*desk).callRun, ruling{outcome: "completed"}, `^exit 0: $`},
		"run with output": {(*desk).callRun, ruling{outcome: "completed", value: "printed"}, `^exit 0: printed$`},
		"run failed":      {(*desk).callRun, ruling{outcome: "failed"}, `^exit 1: declined\n`},
		"run released":    {(*desk).callRun, ruling{outcome: "released"}, `^exit 0: ran\n$`},
		"http completed":  {(*desk).callHTTP, ruling{outcome: "completed"}, `^409 .*not.kept`},
		"http response":   {(*desk).callHTTP, ruling{"completed", `{"id":7}`, 201}, `^201 application/json \{"id":7\}$`},
		"http failed":     {(*desk).callHTTP, ruling{outcome: "failed"}, `^409 `},
		"http released":   {(*desk).callHTTP, ruling{outcome: "released"}, `^200 .* ran$`},
		"rpc completed":   {rpc, ruling{outcome: "completed"}, `^not kept$`},
		"rpc failed":      {rpc, ruling{outcome: "failed"}, `declined`},
		"rpc released":    {rpc, ruling{outcome: "released"}, `^ran$`},
		"func completed":  {plain, ruling{outcome: "completed"}, `^not kept$`},
		"func with value": {plain, ruling{outcome: "completed", value: `"found"`}, `^found$`},
		"func failed":     {plain, ruling{outcome: "failed"}, `declined`},
		"func released":   {plain, ruling{outcome: "released"}, `^ran$`},
	} {
		for by, resolve := range map[string]func(*desk, ruling){"CLI": (*desk).byCLI, "API": (*desk).byAPI, "UI": (*desk).byUI} {
			t.Run(name+" by "+by, func(t *testing.T) {
				t.Parallel()
				d := newDesk(t)
				require.Contains(t, c.call(d), "ran")
				d.interrupt()
				resolve(d, c.ruling)
				require.Regexp(t, c.want, c.call(d))
			})
		}
	}
}

func TestApplicationKindsAreOrdinaryKeys(t *testing.T) {
	t.Parallel()
	for _, name := range strings.Fields(`upload.chunk http.chunk run.chunk lock token intent debounce fsm table table.unique
		run http rpc inbox imported tiered idem.migrate idem.released`) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDesk(t)
			require.Equal(t, "ran", d.callDo(nil, idem.WithKind(name)))
			d.interrupt()
			for _, args := range []string{"ls --state interrupted", "stats -o json", "doctor", "resolve --prefix s/ --retry --reason x -n"} {
				_, stdout, stderr := d.idemctl("", strings.Fields(args)...)
				require.Regexp(t, `s/k|"id": ?"k-`, stdout, "%s: %s", args, stderr)
			}
			h := ui.New(d.guard, ui.Config{})
			defer func() { require.NoError(t, h.Close()) }()
			require.Contains(t, d.request(h, http.MethodGet, "/records?state=interrupted", "", "").Body.String(), "key=s%2Fk")

			for i, resolve := range []func(ruling){d.byCLI, d.byAPI, d.byUI} {
				resolve(ruling{outcome: "completed", value: fmt.Sprintf(`"found %d"`, i)})
				require.Equal(t, fmt.Sprint("found ", i), d.callDo(nil, idem.WithKind(name)))
			}
			code, _, stderr := d.idemctl("", "purge", "--prefix", "s/", "--yes")
			require.Zero(t, code, stderr)
			_, err := d.guard.Store().Get(t.Context(), d.key)
			require.ErrorIs(t, err, idem.ErrNotFound)
		})
	}
}
