package summary_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/summary"
)

func TestBatchOutcomes(t *testing.T) {
	t.Parallel()
	dead, b := false, summary.Batch{Scope: "s"}
	for i, c := range []struct {
		state string
		rec   idem.Record
	}{
		{"completed", idem.Record{State: idem.Completed}},
		{"completed", idem.Record{State: idem.Completed, Kind: "imported"}},
		{"processing", idem.Record{State: idem.Processing}},
		{"retryable", idem.Record{State: idem.Interrupted, Resume: true, Error: "exit 1"}},
		{"failed", idem.Record{State: idem.Failed, Error: "exit 1"}},
		{"interrupted", idem.Record{State: idem.Processing}},
		{"retryable", idem.Record{State: idem.Interrupted, Error: "exit 1"}},
		{"expired", idem.Record{State: idem.Failed}},
		{"damaged", idem.Record{}},
		{"completed", idem.Record{State: idem.Completed, Kind: "token"}},
		{"completed", idem.Record{State: idem.Completed, Kind: "each.command"}},
	} {
		c.rec.Key = idem.Key{Scope: "s", ID: fmt.Sprint(i)}
		b.Add(&c.rec, c.state, &dead)
	}
	b.Finish()
	require.Equal(t, summary.Batch{Scope: "s", Done: 2, Failed: 2, Interrupted: 2, Running: 1, Retryable: 2, Causes: summary.Causes{Errors: []*summary.ErrorGroup{
		{State: "failed", Error: "exit 1", Count: 2, Retryable: 1, Example: "s/3"},
		{State: "interrupted", Error: "the owner process exited", Count: 1, Example: "s/5"},
		{State: "interrupted", Error: "exit 1", Count: 1, Retryable: 1, Example: "s/6"},
	}}}, b)
}

// TestBatchErrorsAreBounded hides a frequent error among unique ones, long after the groups are full.
func TestBatchErrorsAreBounded(t *testing.T) {
	t.Parallel()
	var b summary.Batch
	for i := range 10_000 {
		rec := idem.Record{State: idem.Failed, Error: fmt.Sprint("unique ", i/100, " ", i%100)}
		if i >= 5000 && i%10 == 0 {
			rec.Error = "x" + strings.Repeat("é", 200) + fmt.Sprint(i)
		}
		b.Add(&rec, "failed", nil)
		require.LessOrEqual(t, len(b.Errors), 256)
	}
	b.Finish()
	require.Len(t, b.Errors, 10)
	require.Equal(t, "x"+strings.Repeat("é", 99)+"…", b.Errors[0].Error)
	require.EqualValues(t, 500, b.Errors[0].Count)
	require.EqualValues(t, 10_000-500-9, b.OtherErrors)
}

func TestBatchesAreScopesOfCommands(t *testing.T) {
	t.Parallel()
	argv, err := idem.NewFingerprint(make([]byte, 32), idem.Parts{{Name: "argv", Data: []byte("true")}})
	require.NoError(t, err)
	now := time.Now()
	sum := summary.New(now, 2, nil)
	for i, c := range [][3]string{{"a", "run", "failed"}, {"b", "run", "completed"}, {"c", "run", "completed"}, {"d", "func", "failed"}, {"each.command", "each.command", "completed"}} {
		sum.Add(&idem.Record{Key: idem.Key{Scope: c[0], ID: "1"}, Kind: c[1], Fingerprint: argv, UpdatedAt: now.Add(time.Duration(i))}, c[2], nil)
	}
	sum.Reached("")
	require.EqualValues(t, 4, sum.Records)
	require.EqualValues(t, 3, sum.Batches.Count)
	require.Equal(t, []string{"a", "c"}, []string{sum.Batches.First[0].Scope, sum.Batches.First[1].Scope}, "unfinished first, then the latest")
}
