package summary_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/note"
	"github.com/idembolt/idem/internal/inspect/summary"
)

func TestErrorsThatDifferInIDsAreOneGroup(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ kind, format, want, literal string }{
		{"func", "no funds for order $ID today", "no funds for order … today", "no funds for order"},
		{"func", "订单$ID余额不足", "订单…余额不足", "余额不足"},
		{"func", "dial 10.0.0.0:$LONG: refused", "dial 10.0.0.0:…: refused", "dial 10.0.0.0:"},
		{"func", "request 0a1b2c3d-aaaa-4bbb-8ccc-ddddddd$LONG failed", "request … failed", "request"},
		{"func", "status 503 after 5000ms", "status 503 after 5000ms", "status 503 after 5000ms"},
		{"run", "exit code 137\nmailbox $ID is full", "exit code 137: mailbox … is full", "mailbox"},
	} {
		b := summary.Batch{Causes: summary.Causes{LastLines: true}}
		var all []idem.Record
		for n := 1; n <= 600; n++ {
			id := strconv.Itoa(n)
			text := strings.NewReplacer("$ID", id, "$LONG", fmt.Sprint(40000+n)).Replace(c.format)
			all = append(all, idem.Record{Key: idem.Key{Scope: "s", ID: id}, Kind: c.kind, State: idem.Failed, Error: text})
			b.Add(&all[n-1], "failed", nil)
		}
		b.Finish()
		require.Len(t, b.Errors, 1, c.format)
		g := b.Errors[0]
		require.Equal(t, []string{c.want, c.literal, "600"}, []string{g.Text(), g.Literal(), fmt.Sprint(g.Count)})
		for _, rec := range all {
			require.Contains(t, rec.Error, c.literal)
			require.True(t, summary.InGroup(&rec, "failed", nil, func(text string) bool { return text == g.Error }), rec.Error)
		}
	}
}

func TestImportedErrorStatusCountsAsFailed(t *testing.T) {
	t.Parallel()
	var b summary.Batch
	for _, status := range []int{201, 402, 500} {
		b.Add(&idem.Record{Kind: kind.Imported, State: idem.Completed, Note: note.Imported(status), ExpiresAt: time.Now()}, "completed", nil)
	}
	b.Finish()
	require.Equal(t, []int64{1, 2}, []int64{b.Done, b.Failed})
	require.Len(t, b.Errors, 2, "short numbers tell errors apart")
}
