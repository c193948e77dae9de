package shown_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/note"
	"github.com/idembolt/idem/internal/inspect/shown"
)

func TestFailingSince(t *testing.T) {
	t.Parallel()
	first, last, never := time.Unix(1, 0), time.Unix(2, 0), time.Time{}
	h, verdict := &idem.FailureHistory{Count: 2, Since: first, LastAt: last}, note.Resolved("checked")
	for name, c := range map[string]struct {
		rec  idem.Record
		want time.Time
	}{
		"retryable":         {idem.Record{State: idem.Interrupted, Failures: h}, first},
		"running again":     {idem.Record{State: idem.Processing, Failures: h}, first},
		"permanent":         {idem.Record{State: idem.Failed, Failures: h}, first},
		"released":          {idem.Record{State: idem.Interrupted, Failures: h, Note: verdict}, first},
		"abandoned":         {idem.Record{State: idem.Failed, Failures: h, Note: verdict}, never},
		"healed":            {idem.Record{State: idem.Completed, Failures: h}, never},
		"without a history": {idem.Record{State: idem.Failed, Error: "declined"}, last},
		"first attempt":     {idem.Record{State: idem.Processing}, never},
		"marked":            {idem.Record{State: idem.Interrupted, Error: note.MarkedPending}, never},
	} {
		c.rec.UpdatedAt = last
		require.Equal(t, c.want, shown.FailingSince(&c.rec), name)
	}
}
