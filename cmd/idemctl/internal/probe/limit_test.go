package probe

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/testkit/needs"
)

type endless struct{}

func (endless) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}

func TestRequestLimits(t *testing.T) {
	t.Parallel()
	full := filepath.Join(t.TempDir(), "body")
	require.NoError(t, os.WriteFile(full, nil, 0o600))
	require.NoError(t, os.Truncate(full, maxBody))
	c, err := parseCurl([]string{"URL", "--json", "@" + full}, nil)
	require.NoError(t, err)
	require.Len(t, c.request.Body, maxBody)

	for _, args := range [][]string{{"-d", "@-"}, {"-H", "@" + full}, {"--json", "@" + full, "--json", "1"}} {
		_, err := parseCurl(append(args, "URL"), endless{})
		require.ErrorContains(t, err, "exceeds the limit", "%q", args)
	}
	other := probeCommand{App: new(app.App), otherData: "@-"}
	other.In = endless{}
	require.ErrorContains(t, other.configureOther(), "limit of 16 MiB")
}

func TestCountLimit(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.Copy(w, endless{}) }))
	t.Cleanup(server.Close)
	_, err := count(t.Context(), server.URL)
	require.ErrorContains(t, err, "limit of 16 MiB")

	t.Run("command", func(t *testing.T) {
		needs.Programs(t, "yes")
		_, err := count(t.Context(), "yes")
		require.ErrorContains(t, err, "limit of 16 MiB")
	})
}
