package each

import (
	"bytes"
	"context"
	"errors"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
)

// takenOver returns the path of a store in which another process has completed s/a.
func takenOver(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "idem.db")
	g, err := idem.Open(path)
	require.NoError(t, err)
	_, err = idem.Do(t.Context(), g, idem.Key{Scope: "s", ID: "a"}, nil, func(context.Context, *idem.Attempt) (int, error) { return 0, nil })
	require.NoError(t, errors.Join(err, g.Close()))
	return path
}

func TestEachAdvisesOnUnrecordedItems(t *testing.T) {
	t.Parallel()
	const complete, inspect, others = "resolve s/a --completed", "get s/a", "the other interrupted items"
	gone := errors.New("the server is gone")
	succeeded, failed := &idem.NotRecordedError{Store: gone}, &idem.NotRecordedError{Store: gone, Func: &job.CommandError{Code: 1}}
	for name, tt := range map[string]struct {
		items      map[string]error
		quiet      bool
		want, omit []string
	}{
		"succeeded":  {map[string]error{"a": succeeded}, false, []string{complete}, []string{inspect, others}},
		"quiet":      {map[string]error{"a": succeeded}, true, []string{complete}, []string{inspect}},
		"failed":     {map[string]error{"a": failed}, false, []string{inspect}, []string{complete}},
		"both":       {map[string]error{"a": succeeded, "b": failed}, false, []string{complete, others}, []string{inspect, "resolve s/b"}},
		"taken over": {map[string]error{"a": &idem.NotRecordedError{Store: idem.ErrLeaseLost}}, false, nil, []string{complete}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var said bytes.Buffer
			a := &app.App{Out: &said, Err: &said, Flags: app.GlobalFlags{Quiet: tt.quiet, DB: takenOver(t)}, Getenv: func(string) string { return "" }}
			store, err := a.Open(t.Context(), app.Read)
			require.NoError(t, err)
			defer a.Close()
			b := &worker{invocation: &invocation{app: a, report: newEachReport(a, "s", false), stop: func(error) {}}}
			for id, err := range tt.items {
				call := &job.Call{App: a, Store: store, Key: idem.Key{Scope: "s", ID: id}, Ran: &runner.Result{}}
				b.report.count(call.Key, b.ended(call, &idem.Record{}, err))
			}
			b.report.sum.describe(a, app.Printer{})
			b.report.sum.describeUnrecorded(a)
			for _, text := range tt.want {
				require.Contains(t, said.String(), text)
			}
			for _, text := range tt.omit {
				require.NotContains(t, said.String(), text)
			}
		})
	}
}
