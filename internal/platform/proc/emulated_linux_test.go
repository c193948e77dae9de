package proc

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// roleVariable makes the test binary a child of TestOwnerAsAnotherProcessSeesIt. It holds "owner", or the ID to judge.
const roleVariable = "PROCID_ROLE"

func TestMain(m *testing.M) {
	switch role := os.Getenv(roleVariable); role {
	case "":
		m.Run()
	case "owner":
		fmt.Println(Self())
		_, _ = io.Copy(io.Discard, os.Stdin) // lives until the test closes its input
	default:
		id, err := ParseID(role)
		if err != nil {
			panic(err)
		}
		fmt.Print(id.Liveness())
	}
}

// child returns a command that runs through the program in IDEM_EMULATOR, if any. Like a container's entry script, it lets
// a few clock ticks pass before the exec, so that the emulator starts later than its process.
func child(t *testing.T, role string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), "sh", "-c", `sleep 0.05; exec $IDEM_EMULATOR "$0"`, os.Args[0])
	cmd.Env, cmd.Stderr = append(os.Environ(), roleVariable+"="+role), os.Stderr
	return cmd
}

func TestOwnerAsAnotherProcessSeesIt(t *testing.T) {
	t.Parallel()
	owner := child(t, "owner")
	input, err := owner.StdinPipe()
	require.NoError(t, err)
	output, err := owner.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, owner.Start())
	id, err := bufio.NewReader(output).ReadString('\n')
	require.NoError(t, err)
	judge := func() string {
		verdict, err := child(t, strings.TrimSpace(id)).Output()
		require.NoError(t, err)
		return string(verdict)
	}

	require.Equal(t, Alive.String(), judge())
	require.NoError(t, input.Close())
	require.NoError(t, owner.Wait())
	require.Equal(t, Dead.String(), judge())
}

// The other tests of a fake /proc have no entries for threads, and so cover the fallback.
func TestFirstThreadHasTheStartTime(t *testing.T) {
	t.Parallel()
	p, pid := fakeProc(t), os.Getpid()
	procfs(p.path("self/task")).addProcess(t, pid, "R", "8", "490")
	id, err := p.identify(pid)
	require.NoError(t, err)
	require.EqualValues(t, 490, id.start)
	require.Equal(t, Alive, p.probe(id))
}
