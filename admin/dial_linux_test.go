package admin_test

import (
	"context"
	"net/http/httptrace"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/admin"
)

func TestDialWithoutASocket(t *testing.T) {
	t.Parallel()
	dir, long := t.TempDir(), strings.Repeat("x", 120)
	for name, c := range map[string]struct{ path, cause string }{
		"no socket":           {"idem.db", "connect: no such file or directory"},
		"name too long":       {long, "connect: invalid argument"},
		"long missing folder": {long + "/idem.db", "open " + filepath.Join(dir, long) + "/.: no such file or directory"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path, requested := filepath.Join(dir, c.path), false
			trace := &httptrace.ClientTrace{GetConn: func(string) { requested = true }}
			ctx, cancel := context.WithCancel(httptrace.WithClientTrace(t.Context(), trace))
			defer cancel()

			_, err := admin.Dial(ctx, path)
			require.ErrorIs(t, err, admin.ErrUnreachable)
			require.EqualError(t, err, "no service answers: "+c.cause)

			cancel()
			_, err = admin.Dial(ctx, path)
			require.Equal(t, context.Canceled, err)
			require.False(t, requested, "Dial started an HTTP request")
		})
	}
}
