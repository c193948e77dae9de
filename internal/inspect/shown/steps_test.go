package shown

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestOperationsAreBounded(t *testing.T) {
	var o Operations
	start := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	o.Add(&idem.Record{ExpiresAt: start.Add(-time.Hour)})
	require.Empty(t, o.Describe(Progress.IfEnded))

	for i := range 1000 {
		o.Add(&idem.Record{Steps: []idem.StepResult{{Name: fmt.Sprint("row\x1b", i/2)}}, ExpiresAt: start.Add(time.Duration(1000 - i))})
	}
	o.Add(&idem.Record{Steps: []idem.StepResult{{Name: "saga: undo"}}, ExpiresAt: start.Add(-time.Hour), GraceUntil: start.Add(time.Hour)})
	require.Equal(t, start.Add(1), o.Until)
	require.Equal(t, []string{
		`2 operations stopped after step "row\x1b4".`,
		"990 operations stopped after other steps.",
		"The remaining steps never run, and no finished step is undone.",
		`1 operation stopped while undoing, after the turning point "saga: undo".`,
		"The remaining compensations never run.",
	}, o.Describe(Progress.IfEnded)[namedSteps-1:])
}
