//go:build unix

package tests

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
)

// serve opens the shop's store as a service does.
func (s *shop) serve() *idem.Guard {
	s.t.Helper()
	g, err := idem.Open(filepath.Join(s.dir, "idem.db"), admin.Socket(admin.Config{}))
	require.NoError(s.t, err)
	return g
}

// TestCommandsBesideAService: an operator finds an interrupted key, settles it, and the service replays that.
func TestCommandsBesideAService(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	g := s.serve()
	defer g.Close()
	key := idem.Key{Scope: "charge", ID: "order-1"}
	work := func(answer error) (idem.Result[string], error) {
		return idem.Do(t.Context(), g, key, nil, func(context.Context, *idem.Attempt) (string, error) { return "charged", answer })
	}
	_, err := work(idem.Unknown(errors.New("the provider did not answer")))
	require.ErrorIs(t, err, idem.ErrInterrupted)

	for _, tt := range []struct {
		args []string
		want string
	}{
		{[]string{"ls", "--state", "interrupted"}, "charge/order-1"},
		{[]string{"get", "charge/order-1"}, "the provider did not answer"},
		{[]string{"info"}, "Held by"},
		{[]string{"stats"}, "interrupted"},
		{[]string{"report"}, "charge/order-1"},
		{[]string{"check"}, "OK"},
		{[]string{"resolve", "charge/order-1", "--completed", "--reason", "found at the provider"}, ""},
		{[]string{"get", "charge/order-1", "-o", "json"}, "found at the provider"},
	} {
		code, out, errOut := s.run(tt.args...)
		require.Zero(t, code, "%s: %s", tt.args, errOut)
		require.Contains(t, out, tt.want, "%s", tt.args)
	}
	_, err = work(nil)
	require.ErrorIs(t, err, idem.ErrValueNotKept, "it was done, and nobody gave the result")
	code, _, errOut := s.run("purge", "charge/order-1", "--yes")
	require.Zero(t, code, errOut)
	res, err := work(nil)
	require.NoError(t, err)
	require.Equal(t, "charged", res.Value)
}

// TestRunWhileServicesComeAndGo has the store change hands while a command runs. Its end is recorded all the same.
func TestRunWhileServicesComeAndGo(t *testing.T) {
	t.Parallel()
	for _, before := range []bool{false, true} {
		for _, after := range []bool{false, true} {
			t.Run(fmt.Sprintf("service before %t, after %t", before, after), func(t *testing.T) {
				t.Parallel()
				s := newShop(t)
				var g *idem.Guard
				if before {
					g = s.serve()
				}
				run := []string{"run", "--key", "nightly", "--", "sh", "-c", "echo begun; while ! test -e go; do sleep 0.01; done; echo done"}
				c := s.start(run...)
				require.Equal(t, "begun", c.line(t))
				if g != nil {
					require.NoError(t, g.Close())
				}
				if after {
					g = s.serve()
					defer g.Close()
				}
				code, _, errOut := s.run("run", "--key", "other", "--", "touch", "go")
				require.Zero(t, code, errOut)
				code, out := c.end(t)
				require.Zero(t, code, "%s", c.err)
				require.Equal(t, "done\n", out)
				began := time.Now()
				code, out, errOut = s.run(run...)
				require.Zero(t, code, errOut)
				require.Equal(t, "begun\ndone\n", out)
				require.Less(t, time.Since(began), 20*time.Second)
			})
		}
	}
}
