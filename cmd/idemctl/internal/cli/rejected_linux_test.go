package cli_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDoctorWarnsOnlyWhileRunKeepsBeingRejected(t *testing.T) {
	t.Parallel()
	m := newMailer(t)
	for i, step := range []struct {
		after   time.Duration
		command string // of run, if any
		finding string
	}{
		{0, "true", ""},
		{0, "false", ""},
		{0, "false", "note  calls of run were rejected repeatedly"},
		{fullDay, "false", "warning  calls of run were rejected for more than a day"},
		{7 * fullDay, "", ""},
		{0, "false", "warning  calls of run were rejected for more than a day"},
		{0, "true", ""},
		{0, "false", ""},
	} {
		m.now = m.now.Add(step.after)
		if step.command != "" {
			p := m.call("", "run", "--key", "k", "--", step.command)
			require.Equal(t, map[string]int{"true": 0, "false": 125}[step.command], p.code, "step %d: %s", i, p.err)
		}
		if out := m.call("", "doctor").out; step.finding == "" {
			require.NotContains(t, out, "rejected", "step %d", i)
		} else {
			require.Contains(t, out, step.finding, "step %d", i)
		}
	}
}
