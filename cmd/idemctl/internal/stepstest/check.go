package stepstest

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/torture"
)

// Store is how a test reaches a store.
type Store struct {
	DB string
	// Run runs idemctl on the store, and returns its exit code and both of its outputs.
	Run func(input string, args ...string) (code int, output string)
}

// Check runs every program, killed before and after each effect. The operator either follows the
// advice directly, or first makes a mistake and corrects it. newStore may return the same store
// again. Under -short, each effect gets only one of its four cases, in rotation.
func Check(t *testing.T, newStore func(*testing.T) Store) {
	programs := []struct {
		name    string
		job     Job
		effects []string
	}{
		{"steps", Job{}, []string{"seat", "charge", "ship"}},
		{"saga", Job{Saga: true}, []string{"seat", "charge", "ship"}},
		{"declined saga", Job{Saga: true, Decline: "ship"}, []string{"seat", "charge", "undo charge", "undo seat"}},
	}
	cases := []struct{ tookEffect, mistaken bool }{{false, false}, {true, false}, {false, true}, {true, true}}
	for n, p := range programs {
		for i, effect := range p.effects {
			sample := (n + i) % len(cases)
			for _, c := range torture.Size(cases, cases[sample:sample+1]) {
				name := fmt.Sprintf("%s,%s,took effect=%t,mistaken=%t", p.name, effect, c.tookEffect, c.mistaken)
				t.Run(name, func(t *testing.T) {
					o := &operation{t: t, store: newStore(t), job: p.job, stopsAt: effect, first: i == 0}
					o.job.DB, o.job.Key = o.store.DB, idem.Key{Scope: "book", ID: strings.ReplaceAll(name, " ", "-")}
					o.crash(c.tookEffect)
					t.Parallel() // only now, so that the sessions of all killed programs expire together
					o.recover(c.tookEffect, c.mistaken)
					require.Equal(t, p.effects, o.effects)
				})
			}
		}
	}
}

// operation is one key, and the effects that its calls have had.
type operation struct {
	t       *testing.T
	store   Store
	job     Job
	stopsAt string // the effect at which the first call is killed
	first   bool   // no step finishes before it
	effects []string
}

func (o *operation) crash(tookEffect bool) {
	dying := o.job
	if tookEffect {
		dying.KillAfter = o.stopsAt
	} else {
		dying.KillBefore = o.stopsAt
	}
	require.Equal(o.t, -1, o.call(dying), "the program was not killed")
}

func (o *operation) recover(tookEffect, mistaken bool) {
	o.awaitInterruption()
	o.callWithoutEffect()
	if strings.HasPrefix(o.stopsAt, "undo ") {
		o.job.Decline = "" // a saga keeps its direction, even if the step would now succeed
	}

	switch {
	case tookEffect && mistaken:
		o.recordWrongStep()
		o.followAdvice(true)
	case mistaken:
		o.endByMistake()
	default:
		o.followAdvice(tookEffect)
	}
	o.call(o.job)
	o.callWithoutEffect()
	require.Regexp(o.t, `"state": ?"(completed|failed)"`, o.idemctl("", "get", o.job.Key.String(), "-o", "json"))
}

// call runs the program, and returns its exit code.
func (o *operation) call(j Job) int {
	encoded, err := json.Marshal(j)
	require.NoError(o.t, err)
	var stderr strings.Builder
	cmd := exec.Command(os.Args[0])
	cmd.Env, cmd.Stderr = append(os.Environ(), jobVariable+"="+string(encoded), "GORACE=atexit_sleep_ms=0"), &stderr
	out, err := cmd.Output()
	o.t.Logf("call: %q, %v: %s", out, err, &stderr)
	for line := range strings.Lines(string(out)) {
		o.effects = append(o.effects, strings.TrimSpace(line))
	}
	return cmd.ProcessState.ExitCode()
}

// callWithoutEffect is a client's retry.
func (o *operation) callWithoutEffect() {
	before := slices.Clone(o.effects)
	o.call(o.job)
	require.Equal(o.t, before, o.effects)
}

func (o *operation) idemctl(input string, args ...string) string {
	code, out := o.store.Run(input, args...)
	require.Zero(o.t, code, "%q: %s", args, out)
	o.t.Logf("%q: %s", args, out)
	return out
}

func (o *operation) resolve(input string, flags ...string) {
	o.idemctl(input, append([]string{"resolve", o.job.Key.String(), "--reason", "checked"}, flags...)...)
}

// awaitInterruption waits until a server has noticed the death of the program.
func (o *operation) awaitInterruption() {
	require.Eventually(o.t, func() bool {
		_, out := o.store.Run("", "get", o.job.Key.String())
		return strings.Contains(out, "The outcome of attempt 1 is unknown")
	}, time.Minute, 20*time.Millisecond)
}

// recordWrongStep misspells the step and takes it back, while a client keeps retrying.
func (o *operation) recordWrongStep() {
	wrong := "typo"
	if strings.HasPrefix(o.stopsAt, "undo ") {
		wrong = "saga: undo typo"
	}
	o.resolve("7", "--completed", "--step", wrong, "--value-file", "-", "--yes")
	o.callWithoutEffect()
	o.resolve("", "--retry", "--step", wrong, "--yes")
	o.callWithoutEffect()
}

// endByMistake ends the whole operation in both ways, and then releases it.
func (o *operation) endByMistake() {
	for _, flag := range []string{"--failed=abandoned", "--completed"} {
		o.resolve("", flag)
		o.callWithoutEffect()
	}
	o.resolve("", "--retry")
}

var shellWord = regexp.MustCompile(`'[^']*'|\S+`)

// followAdvice runs the command that get prints for the case, with its placeholders replaced.
func (o *operation) followAdvice(tookEffect bool) {
	advice := o.idemctl("", "get", o.job.Key.String())
	label := "(?:it did not|nothing happened)"
	if tookEffect {
		label = "it did"
	}
	line := regexp.MustCompile(`(?m)^  ` + label + `  +(?:echo '(.*)' \| )?\S+ .*?(resolve .*)$`).FindStringSubmatch(advice)
	require.NotNil(o.t, line, advice)
	input, command := line[1], line[2]
	if input == "" {
		input = "7"
	}
	if o.first && tookEffect {
		require.Contains(o.t, advice, "add --step NAME")
		command += " --step NAME --yes"
	}
	filled := strings.NewReplacer("NAME", strings.TrimPrefix(o.stopsAt, "undo "), "FILE", "-", "TEXT", "checked", "'", "")
	var args []string
	for _, word := range shellWord.FindAllString(command, -1) {
		args = append(args, filled.Replace(word))
	}
	o.idemctl(input, args...)
}
