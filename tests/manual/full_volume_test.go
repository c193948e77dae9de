//go:build linux

package manual_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/volume"
)

// fullVolume is one cell of TestFullVolume.
type fullVolume struct {
	*volume.Volume
	t          *testing.T
	bin        string // has idemctl
	hasReserve bool
	atStart    bool // the volume fills before the program starts, not during its work
}

// TestFullVolume checks the failure model's table of file systems.
func TestFullVolume(t *testing.T) {
	needs.Markdown(t)
	needs.Time(t)
	needs.Programs(t, "go", "bash")
	t.Parallel()
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	bin := t.TempDir()
	goCommand(t, root, "build", "-o", bin, "./cmd/idemctl")
	module, env := runForwarding(t, root, bin)
	programs := map[string]func(*fullVolume){
		"job":         func(v *fullVolume) { v.runKeys(shellJob{v}, 3) },
		"shared file": func(v *fullVolume) { v.runKeys(&goProgram{fullVolume: v, shared: true}, 40) },
		"service":     func(v *fullVolume) { v.runKeys(&goProgram{fullVolume: v}, 40) },
		"till":        func(v *fullVolume) { v.runTill(module, env) },
	}
	sizes := map[string]int64{"ext4": 64 << 20, "tmpfs": 64 << 20, "xfs": volume.AnyBytes, "btrfs": volume.AnyBytes}
	for system, size := range sizes {
		for program, run := range programs {
			for moment, atStart := range map[string]bool{"before": true, "during": false} {
				t.Run(system+"/"+program+"/"+moment, func(t *testing.T) {
					mounted := volume.Mount(t, system, filepath.Join(needs.SocketDir(t), "disk"), size)
					v := &fullVolume{Volume: mounted, t: t, bin: bin, hasReserve: system != "btrfs", atStart: atStart}
					run(v)
					out, err := v.idemctl("check").CombinedOutput()
					require.NoError(t, err, "%s", out)
				})
			}
		}
	}
}

// path is the store of every program. The till has chosen its name.
func (v *fullVolume) path() string { return filepath.Join(v.Dir, "till.db") }

func (v *fullVolume) idemctl(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(v.t.Context(), filepath.Join(v.bin, "idemctl"), args...)
	cmd.Env = append(os.Environ(), "IDEM_DB="+v.path(), "TMPDIR="+v.Dir)
	return cmd
}

func (v *fullVolume) await(what string, happened func() bool) {
	v.t.Helper()
	require.Eventually(v.t, happened, time.Minute, 10*time.Millisecond, what)
}

// keyedProgram does work once per key.
type keyedProgram interface {
	start()
	// do calls work if the key runs. Its error matches idem.ErrFull if the store was full.
	do(id string, work func()) error
	// recovered checks what else must return with the space.
	recovered()
	stop()
}

// runKeys fills the volume after so many keys, and counts the effects and the recorded outcomes.
func (v *fullVolume) runKeys(p keyedProgram, earlier int) {
	t, effects, recorded := v.t, map[string]int{}, map[string]bool{}
	do := func(id string, meanwhile func()) error {
		err := p.do(id, func() {
			effects[id]++
			meanwhile()
		})
		recorded[id] = recorded[id] || err == nil
		return err
	}
	call := func(id string) error { return do(id, func() {}) }

	p.start()
	for n := range earlier {
		require.NoError(t, call(fmt.Sprint("early-", n)))
	}
	if v.atStart {
		p.stop()
		v.Fill(t)
		p.start()
	} else {
		_ = do("running", func() { // the end of this test checks its outcome
			require.NoError(t, call("neighbour"))
			v.Fill(t)
		})
	}
	rejected := ""
	for n := 0; rejected == ""; n++ {
		require.Less(t, n, 5000, "the volume is not full")
		id := fmt.Sprint("late-", n)
		err := call(id)
		require.True(t, err == nil || errors.Is(err, idem.ErrFull), "%v", err)
		if effects[id] == 0 {
			rejected = id
		}
	}
	for n := range earlier {
		require.NoError(t, call(fmt.Sprint("early-", n)), "a replay needs no space")
	}

	v.Free(t)
	require.NoError(t, call(rejected))
	p.recovered()
	p.stop()
	p.start()
	for id := range effects {
		if v.hasReserve {
			require.True(t, recorded[id], "%s has lost its outcome", id)
		}
		wasRecorded := recorded[id]
		err := call(id)
		require.Equal(t, wasRecorded, err == nil, "%s: %v", id, err)
		require.Equal(t, 1, effects[id], id)
	}
	p.stop()
}
