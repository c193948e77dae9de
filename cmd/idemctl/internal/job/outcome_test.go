package job

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
)

func TestExitCodesThatInterrupt(t *testing.T) {
	for code, want := range map[int]idem.Outcome{
		1: idem.OutcomeNothing, 123: idem.OutcomeNothing, 125: idem.OutcomeNothing,
		128: idem.OutcomeNothing, 160: idem.OutcomeNothing,
		124: idem.OutcomeUnknown, 129: idem.OutcomeUnknown, 139: idem.OutcomeUnknown, 159: idem.OutcomeUnknown,
	} {
		var res runner.Result
		res.ExitCode = code
		listed := exitCodes{{code, code}}
		require.Equal(t, want, outcomeOf(new(outcomeFlags).check(res, nil)), code)
		require.Equal(t, idem.OutcomeNothing, outcomeOf((&outcomeFlags{retry: listed}).check(res, nil)), code)
		require.NoError(t, (&outcomeFlags{done: listed}).check(res, nil), code)
	}
}
