package upgrade_test

import (
	"encoding/json"
	"os/exec"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/stored"
)

// itemScript prints its item, and fails if that is "broken".
const itemScript = `echo $0 $EFFECT; [ $0 != broken ] || exit 3`

// batchLimits returns the cases of periods, and of limits on items and failed calls.
func (c idemctl) batchLimits() stored.Cases {
	return stored.Cases{
		"each-daily":    c.periodic("day", "America/New_York"),
		"each-weekly":   c.periodic("week", "Etc/GMT+5"),
		"each-monthly":  c.periodic("month", "Etc/GMT-8"),
		"each-at-limit": c.atLimit,
		"each-failing":  c.failing(2, c.eachBroken),
		"each-given-up": c.failing(4, c.eachBroken),
		"run-failing":   c.failing(2, c.runBroken),
		"run-given-up":  c.failing(4, c.runBroken),
	}
}

func (c idemctl) eachBroken(r *stored.Run) {
	c.observe(r, "broken\n", "each", "--scope", r.Key.ID, "--give-up-after", "4", "--", "sh", "-c", itemScript, "{}")
}

func (c idemctl) runBroken(r *stored.Run) {
	c.observe(r, "", "run", "--scope", r.Key.ID, "--key", "broken", "--give-up-after", "4", "--", "sh", "-c", itemScript, "broken")
}

// failing stores a number of failed calls. A replay makes three more calls, which run the command only until four have failed in total.
func (c idemctl) failing(failedCalls int, call func(*stored.Run)) func(*stored.Run) {
	return func(r *stored.Run) {
		if r.Writing {
			for range failedCalls {
				call(r)
			}
			return
		}
		for range 3 {
			c.observeFailedCalls(r)
			call(r)
		}
	}
}

// observeFailedCalls adds the state and the count of the item "broken" to the answers.
func (c idemctl) observeFailedCalls(r *stored.Run) {
	out, err := c.command("get", r.Key.ID+"/broken", "-o", "json").Output()
	if err != nil { // get prints a retryable record, but exits with 3
		require.ErrorAs(r, err, new(*exec.ExitError))
	}
	var record struct {
		State  string
		Detail struct {
			FailedCalls int `json:"failed_calls"`
		}
	}
	require.NoError(r, json.Unmarshal(out, &record))
	r.Observe(record.State, "failed calls:", record.Detail.FailedCalls)
}

// atLimit stops a batch at --limit. A replay finds that reason, which distinguishes the batch from an abandoned one.
func (c idemctl) atLimit(r *stored.Run) {
	if r.Writing {
		c.eachRow(r, "1,Ada\n2,Grace\n", "--limit", "1")
		return
	}
	out, err := c.command("stats", "--scope", r.Key.ID, "-o", "json").Output()
	require.NoError(r, err)
	var batch struct {
		List struct {
			AtLimit bool `json:"at_limit"`
		}
	}
	require.NoError(r, json.Unmarshal(out, &batch))
	r.Observe("at limit:", batch.List.AtLimit)
}
