package idemhttp_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// closedAtOnce is a request body that the server closes as soon as it has been read, as it does when the response begins.
type closedAtOnce struct{ read bool }

func (b *closedAtOnce) Read(p []byte) (int, error) {
	if b.read {
		return 0, http.ErrBodyReadAfterClose
	}
	b.read = true
	return copy(p, "{}"), io.EOF
}

func TestProxyDoesNotReadAnEndedBody(t *testing.T) {
	t.Parallel()
	large := strings.Repeat("x", 1<<20)
	upstream := start(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, large) }))
	r, w := httptest.NewRequest(http.MethodPost, "/", &closedAtOnce{}), httptest.NewRecorder()
	r.ContentLength = 2
	newProxy(t, upstream.URL).ServeHTTP(w, r)
	require.Equal(t, http.StatusOK, w.Code)
	require.Equal(t, len(large), w.Body.Len())
}
