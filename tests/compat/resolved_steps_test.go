//go:build unix

package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const orderKey = "order/1" // of testdata/order.go

// orderMode describes a mode of testdata/order.go and the step in which it dies.
type orderMode struct {
	mode     string
	finished []string // the steps before the fatal one
	step     string
	effect   string // of that step
	result   string // of that step, as JSON
	effects  string // of the whole operation
	outcome  string
}

var orderModes = []orderMode{
	{
		mode: "steps", finished: []string{"reserve"},
		step: "charge", effect: "charge", result: `"charge"`,
		effects: "reserve charge ship", outcome: "completed: reserve charge ship",
	},
	{
		mode: "saga", finished: []string{"reserve", "pack", "charge", "saga: undo", "saga: undo charge"},
		step: "saga: undo pack", effect: "undo-pack", result: "{}",
		effects: "reserve pack charge ship undo-charge undo-pack undo-reserve", outcome: "failed: refused",
	},
}

// orderFile is a store that a release's program and idemctl use.
type orderFile struct {
	sharedFile
	orderMode
	program, released string
}

// die runs the program until it dies "before" or "after" the effect of the step.
func (f orderFile) die(when string) {
	cmd := f.command(f.program, f.mode, when+" "+f.effect)
	out, _ := cmd.CombinedOutput()
	require.Equal(f, 9, cmd.ProcessState.ExitCode(), "the program did not die: %s", out)
}

func (f orderFile) call(want string) {
	out, err := f.command(f.program, f.mode).CombinedOutput()
	require.NoError(f, err, "%s", out)
	require.Equal(f, want, string(out))
}

func (f orderFile) resolve(idemctl, value string, flags ...string) {
	cmd := f.command(idemctl, append([]string{"resolve", orderKey, "--reason", "checked"}, flags...)...)
	cmd.Stdin = strings.NewReader(value)
	out, err := cmd.CombinedOutput()
	require.NoError(f, err, "%v: %s", flags, out)
}

// reads checks that the release's idemctl sees the state, the finished steps and the added ones.
// It returns the record's expiry.
func (f orderFile) reads(state string, added ...string) time.Time {
	out, err := f.command(f.released, "get", orderKey, "-o", "json").Output()
	require.NoError(f, err)
	var record struct {
		State     string
		Steps     []string
		ExpiresAt time.Time `json:"expires_at"`
	}
	require.NoError(f, json.Unmarshal(out, &record))
	require.Equal(f, state, record.State)
	require.Equal(f, slices.Concat(f.finished, added), record.Steps)
	f.works(f.released, orderKey, "get", orderKey)
	f.works(f.released, "", "check")
	return record.ExpiresAt
}

// The newest release resumes whatever the working tree's resolve leaves of steps and sagas.
func TestNewestReleaseResumesResolvedSteps(t *testing.T) {
	tree := unpackNewestRelease(t)
	program, released, current := buildTestdata(t, tree, "order"), buildTree(t, tree), buildTree(t, "../..")

	recordStep := func(f orderFile) {
		f.resolve(current, f.result, "--completed", "--step", f.step, "--value-file", "-")
		f.reads("retryable", f.step)
	}
	stories := map[string]func(orderFile){
		"step recorded": func(f orderFile) {
			f.die("after")
			recordStep(f)
		},
		"step forgotten": func(f orderFile) {
			f.die("before")
			recordStep(f)
			f.resolve(current, "", "--retry", "--step", f.step, "--yes")
			f.reads("interrupted")
			f.call("interrupted")
			f.resolve(released, "", "--retry")
		},
		"retention extended": func(f orderFile) {
			f.die("before")
			f.resolve(current, "", "--retry", "--retention", "2400h")
			require.WithinDuration(f, time.Now().Add(2400*time.Hour), f.reads("retryable"), time.Hour)
		},
	}
	for name, corrector := range map[string]string{"the release": released, "the working tree": current} {
		stories["failure corrected by "+name] = func(f orderFile) {
			f.die("before")
			f.resolve(current, "", "--failed", "mistake")
			f.reads("failed")
			f.call("failed: mistake")
			f.resolve(corrector, "", "--retry")
			f.reads("retryable")
		}
		stories["completion corrected by "+name] = func(f orderFile) {
			f.die("before")
			f.resolve(current, `"mistake"`, "--completed", "--value-file", "-")
			f.reads("completed")
			f.call("completed: mistake")
			f.resolve(corrector, "", "--retry")
			f.reads("retryable")
		}
	}

	for _, op := range orderModes {
		for name, story := range stories {
			t.Run(op.mode+"/"+name, func(t *testing.T) {
				t.Parallel()
				f := orderFile{sharedFile{t, t.TempDir()}, op, program, released}
				story(f)
				f.call(op.outcome)
				f.call(op.outcome)
				ran, err := os.ReadFile(filepath.Join(f.dir, "ran"))
				require.NoError(t, err)
				require.Equal(t, strings.Fields(op.effects), strings.Fields(string(ran)))
			})
		}
	}
}
