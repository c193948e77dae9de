package idemhttp_test

import (
	"io"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

func TestRecordWithoutHeadersMatchesAny(t *testing.T) {
	t.Parallel()
	guard := newGuard(t)
	handler := func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "receipt") }
	opts := options{idemhttp.CompareHost(false), idemhttp.CompareRoute(false), idemhttp.CompareFields()}
	server := serve(t, guard, handler, opts...)
	post(t, server, "/a", "k", "", "Upload-Concat", "partial")

	rec, err := guard.Store().Get(t.Context(), idem.Key{Scope: "test", ID: "k"})
	require.NoError(t, err)
	require.Equal(t, []string{"headers", "method", "path", "query"}, rec.Fingerprint.Names())
	rec.Fingerprint, err = idem.NewFingerprint(guard.Store().(idem.SecretKeeper).Secret(),
		idem.Parts{{Name: "method", Data: []byte("POST")}, {Name: "path", Data: []byte("/a")}, {Name: "query"}})
	require.NoError(t, err)
	_, err = guard.Store().Swap(t.Context(), rec.Version, rec)
	require.NoError(t, err)

	require.Equal(t, idemhttp.StatusReplayed, post(t, server, "/a", "k", "", "Upload-Concat", "partial").said())
	require.Equal(t, []string{"path"}, post(t, server, "/b", "k", "", "Upload-Concat", "partial").problem(t).Parts)
}

func TestInvalidHeaderInAList(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"header:", "header:a b", "header:*-Id", "header:host"} {
		_, err := idemhttp.New(newGuard(t), testScope, idemhttp.CompareFields(name))
		require.ErrorContains(t, err, "CompareFields: ", name)
		_, err = idemhttp.New(newGuard(t), testScope, idemhttp.IgnoreFields(name))
		require.ErrorContains(t, err, "IgnoreFields: ", name)
	}
}
