package cli_test

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	hint "github.com/idembolt/idem/internal/testkit/printed"
)

// advisedArgs returns the arguments of the advised call of a command, as a shell reads them.
func advisedArgs(t *testing.T, advice, command string) []string {
	t.Helper()
	words, err := exec.CommandContext(t.Context(), "sh", "-c", `printf '%s\n' `+hint.Call(t, advice, command)).Output()
	require.NoError(t, err)
	return strings.Split(strings.TrimSpace(string(words)), "\n")[3:] // after idemctl --db FILE
}

func TestGetPrintsBothWaysOutOfGivingUp(t *testing.T) {
	const id = "-it's $1"
	for _, job := range []struct {
		name, list, item string
		args             []string
	}{
		{"line", id + "\n", "{}", []string{"each"}},
		{"row", "id,v\n" + id + ",a\n", "{v}", []string{"each", "--format", "csv", "--key", "{id}"}},
		{"run", "", "a", []string{"run", "--key=" + id, "--retention", "30d"}},
	} {
		for way, runs := range map[string]int{"purge": 2, "mark": 1} {
			t.Run(job.name+"/"+way, func(t *testing.T) {
				m := newMailer(t)
				failsOnce := []string{"sh", "-c", `echo ran >>"$0"; [ $(wc -l <"$0") -gt 1 ]`, m.log, job.item}
				call := slices.Concat(job.args, []string{"--scope", "s", "--give-up-after", "1", "--"}, failsOnce)
				for range 2 {
					p := m.call(job.list, call...)
					require.Equal(t, 1, p.code, p.err)
				}
				rejection := m.call("", "resolve", "s/"+id, "--retry", "--reason", "repaired")
				require.Contains(t, rejection.err, "get shows how")
				advice := m.call("", advisedArgs(t, rejection.err, "get")...).err
				require.Contains(t, advice, "repeat the job's own call with --mark-done")
				args := slices.Insert(slices.Clone(call), 1, "--mark-done")
				switch {
				case way == "purge":
					args = append(advisedArgs(t, advice, "purge"), "--yes") // there is no terminal
				case job.name == "run":
					require.Contains(t, advice, "For run, add --force too")
					args = slices.Insert(args, 1, "--force")
				}
				p := m.call(job.list, args...)
				require.Zero(t, p.code, p.err)
				require.Len(t, m.sent(), 1)

				gaveUp := m.now
				for _, days := range []int{2, 29} {
					m.now = gaveUp.AddDate(0, 0, days)
					p = m.call(job.list, call...)
					require.Zero(t, p.code, p.err)
					require.Len(t, m.sent(), runs)
				}
			})
		}
	}
}
