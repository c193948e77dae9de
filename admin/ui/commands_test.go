package ui_test

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/admin/ui"
	"github.com/idembolt/idem/internal/testkit/needs"
)

func TestCommandsOfAServiceNeedItsSocket(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		open   func(string, ...idem.Option) (*idem.Guard, error)
		opts   []idem.Option
		locked bool
	}{
		"no socket": {idem.Open, nil, true},
		"socket":    {idem.Open, []idem.Option{admin.Socket(admin.Config{})}, false},
		"shared":    {idem.OpenShared, nil, false},
	} {
		g, err := c.open(filepath.Join(needs.SocketDir(t), "idem.db"), c.opts...)
		require.NoError(t, err)
		page := ui.New(g, ui.Config{})
		s := &site{httptest.NewServer(http.StripPrefix("/idem", page)), g}
		t.Cleanup(func() { require.NoError(t, page.Close()); s.Close(); require.NoError(t, g.Close()) })
		s.interrupt(t, "1", "no answer")
		require.Equal(t, c.locked, strings.Contains(s.page(t, "record?key=order/1"), "admin.Socket"), name)
	}
}
