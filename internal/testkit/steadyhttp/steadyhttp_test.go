package steadyhttp

import (
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAnotherServerClosesWhileAResponseIsDelivered(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer server.Close()
	other := httptest.NewServer(http.NotFoundHandler())
	defer other.Close()

	var reused bool
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{
		GotConn:     func(conn httptrace.GotConnInfo) { reused = conn.Reused },
		PutIdleConn: func(error) { other.Close() },
	})
	for range 2 {
		request, err := http.NewRequestWithContext(ctx, http.MethodPost, server.URL, http.NoBody)
		require.NoError(t, err)
		response, err := http.DefaultClient.Do(request)
		require.NoError(t, err)
		require.NoError(t, response.Body.Close())
	}
	require.True(t, reused, "the other server closed the connection")
}
