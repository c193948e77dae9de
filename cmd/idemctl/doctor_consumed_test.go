//go:build unix

package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
)

func TestDoctorReportsConsumedBodies(t *testing.T) {
	t.Parallel()
	db := filepath.Join(t.TempDir(), "service.db")
	guard, err := idem.Open(db)
	require.NoError(t, err)
	protect, err := idemhttp.New(guard, func(*http.Request) (string, error) { return "hooks", nil })
	require.NoError(t, err)
	for range 2 {
		r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader("{}"))
		r.Header.Set(idemhttp.HeaderKey, "k")
		_, err = io.Copy(io.Discard, r.Body)
		require.NoError(t, err)
		protect(http.NotFoundHandler()).ServeHTTP(httptest.NewRecorder(), r)
	}
	require.NoError(t, guard.Close())
	_, out, _ := newShop(t).run("--db", db, "doctor")
	require.Contains(t, out, "2 requests reached idemhttp with the body already consumed")
}
