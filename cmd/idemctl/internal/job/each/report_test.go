package each

import (
	"bytes"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
)

func TestEachAdvisesOnUnrecordedItems(t *testing.T) {
	t.Parallel()
	const complete, retryAll, others = "resolve s/a --completed", "--prefix s/ --retry", "the other interrupted items"
	gone := errors.New("the server is gone")
	succeeded, failed := &idem.NotRecordedError{Store: gone}, &idem.NotRecordedError{Store: gone, Func: &job.CommandError{Code: 1}}
	for name, tt := range map[string]struct {
		items      map[string]error
		quiet      bool
		want, omit []string
	}{
		"succeeded":  {map[string]error{"a": succeeded}, false, []string{complete}, []string{retryAll, others}},
		"quiet":      {map[string]error{"a": succeeded}, true, []string{complete}, []string{retryAll}},
		"failed":     {map[string]error{"a": failed}, false, []string{retryAll}, []string{complete}},
		"both":       {map[string]error{"a": succeeded, "b": failed}, false, []string{complete, others}, []string{retryAll, "resolve s/b"}},
		"taken over": {map[string]error{"a": &idem.NotRecordedError{Store: idem.ErrLeaseLost}}, false, nil, []string{complete}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var said bytes.Buffer
			a := &app.App{Out: &said, Err: &said, Flags: app.GlobalFlags{Quiet: tt.quiet}}
			b := &batch{app: a, report: newEachReport(a, "s", false), stop: func(error) {}}
			for id, err := range tt.items {
				b.report.count(idem.Key{Scope: "s", ID: id}, b.ended(&job.Call{Ran: &runner.Result{}}, &idem.Record{}, err))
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
