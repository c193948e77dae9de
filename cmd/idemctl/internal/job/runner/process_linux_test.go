package runner

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLateTimeoutSparesAFinishedCommand(t *testing.T) {
	t.Parallel()
	c := &Command{Args: []string{"true"}}
	p := new(Supervisor).newProcess(c, os.Stdout, os.Stderr)
	require.NoError(t, p.start())
	require.True(t, p.awaitEnd())
	p.terminate(&p.timedOut)
	require.NoError(t, p.wait())
	code, err := p.ending(c, nil)
	require.NoError(t, err)
	require.Zero(t, code)
}
