package idemhttp_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemhttp"
)

func TestPutAndDeleteWithAKey(t *testing.T) {
	t.Parallel()
	keys := func(lines ...string) http.Header { return http.Header{idemhttp.HeaderKey: lines} }
	optional, other := options{idemhttp.MissingKey(idemhttp.Allow)}, options{idemhttp.KeyHeader("X-Key")}
	const ok, bad, ignored = http.StatusOK, http.StatusBadRequest, idemhttp.StatusIgnored
	for name, tt := range map[string]struct {
		opts         options
		header       http.Header
		runs, status int
		retry        idemhttp.Status
	}{
		"key":                 {nil, keys("k"), 1, ok, idemhttp.StatusReplayed},
		"optional key":        {optional, keys("k"), 1, ok, idemhttp.StatusReplayed},
		"KeyHeader":           {other, http.Header{"X-Key": {"k"}}, 1, ok, idemhttp.StatusReplayed},
		"no key":              {nil, http.Header{}, 2, ok, ""},
		"in another header":   {other, keys("k"), 2, ok, ""},
		"empty key":           {nil, keys(""), 0, bad, ignored},
		"two keys":            {nil, keys("a", "b"), 0, bad, ignored},
		"malformed, optional": {optional, keys(`"k`), 0, bad, ignored},
		"no UUID":             {options{idemhttp.RequireUUID(true)}, keys("k"), 0, bad, ignored},
		"Methods":             {options{idemhttp.Methods("POST", "PATCH")}, keys("k"), 2, ok, ignored},
		"KeyFields":           {options{idemhttp.KeyFields("id")}, keys("k"), 2, ok, ignored},
		"Webhook":             {options{idemhttp.Webhook(nil)}, keys("k"), 2, ok, ignored},
	} {
		for _, method := range []string{http.MethodPut, http.MethodDelete} {
			t.Run(name+"/"+method, func(t *testing.T) {
				t.Parallel()
				runs := 0
				h := protect(t, newGuard(t), receipts(&runs), tt.opts...)
				var w *httptest.ResponseRecorder
				for range 2 {
					r := httptest.NewRequestWithContext(t.Context(), method, "/", strings.NewReader(`{"id":1}`))
					w, r.Header = httptest.NewRecorder(), tt.header
					h.ServeHTTP(w, r)
					require.Equal(t, tt.status, w.Code)
				}
				require.Equal(t, tt.runs, runs)
				require.EqualValues(t, tt.retry, w.Header().Get(idemhttp.HeaderStatus))
			})
		}
	}
}
