package admin_test

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
)

const privateRow = "private-row!"

// mountWithBucket returns a function that calls the API of a store whose bucket "users" holds privateRow.
func mountWithBucket(t *testing.T, c admin.Config) func(method, target, body string) *httptest.ResponseRecorder {
	t.Helper()
	s, err := idem.OpenBoltStore(t.Context(), filepath.Join(t.TempDir(), "idem.db"), idem.BoltConfig{})
	require.NoError(t, err)
	require.NoError(t, s.Update(t.Context(), func(tx *idem.Tx) error {
		users := tx.Bucket("users")
		return errors.Join(users.Put([]byte("u"), []byte(privateRow)), users.Append([]byte(privateRow)))
	}))
	g, err := idem.New(s)
	require.NoError(t, err)
	h := admin.New(g, c)
	t.Cleanup(func() { require.NoError(t, errors.Join(h.Close(), g.Close(), s.Close())) })
	return func(method, target, body string) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), method, target, strings.NewReader(body)))
		return w
	}
}

func TestOnlyServeBucketsRevealsRows(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../docs/admin-api.json")
	require.NoError(t, err)
	var spec struct {
		Paths map[string]json.RawMessage `json:"paths"`
	}
	require.NoError(t, json.Unmarshal(text, &spec))
	delete(spec.Paths, "/v1/events") // the stream never ends
	for config, want := range map[admin.Config][]string{
		{}:                                   nil,
		{ReadOnly: true}:                     nil,
		{ReadOnly: true, ServeBuckets: true}: {"/v1/transfer/dump"},
	} {
		call := mountWithBucket(t, config)
		var revealing []string
		for path := range spec.Paths {
			body := call(http.MethodGet, path+"?bucket=users&payloads=true&stored=true&partial=true", "").Body.String()
			if strings.Contains(body, privateRow) || strings.Contains(body, base64.StdEncoding.EncodeToString([]byte(privateRow))) {
				revealing = append(revealing, path)
			}
		}
		require.Equal(t, want, revealing, "%+v", config)
	}
}

func TestTransferRoutesWithholdBuckets(t *testing.T) {
	t.Parallel()
	const (
		users = `"dXNlcnM="`
		entry = `"entries":[{"bucket":` + users + `,"key":"dQ==","value":""}]`
	)
	withheld, served := mountWithBucket(t, admin.Config{}), mountWithBucket(t, admin.Config{ServeBuckets: true})
	for _, tt := range []struct {
		method, target, body string
		status               int
	}{
		{http.MethodGet, "/v1/transfer", "", http.StatusNotImplemented},
		{http.MethodGet, "/v1/transfer/dump", "", http.StatusForbidden},
		{http.MethodPost, "/v1/transfer", `{` + entry + `}`, http.StatusForbidden},
		{http.MethodPost, "/v1/transfer", `{"dry_run":true,` + entry + `}`, http.StatusForbidden},
		{http.MethodPost, "/v1/transfer", `{"dry_run":true,"lost":"AA==",` + entry + `}`, http.StatusForbidden},
		{http.MethodPost, "/v1/transfer", `{"buckets":[{"name":` + users + `,"sequence":9}]}`, http.StatusForbidden},
		{http.MethodPost, "/v1/transfer", `{"unused":["YQ=="]}`, http.StatusForbidden},
	} {
		w := withheld(tt.method, tt.target, tt.body)
		require.Equal(t, tt.status, w.Code, "%+v", tt)
		require.Contains(t, w.Body.String(), "ServeBuckets")
		require.Equal(t, http.StatusOK, served(tt.method, tt.target, tt.body).Code, "%+v", tt)
	}
	require.JSONEq(t, `{"file":true,"buckets_withheld":true}`, withheld(http.MethodGet, "/v1/transfer?partial=true", "").Body.String())
}
