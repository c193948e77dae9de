package upgrade_test

import (
	"encoding/json"
	"slices"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/stored"
)

// batchDetails returns the cases of accepted and respelled rows, list sizes and last lines.
func (c idemctl) batchDetails() stored.Cases {
	return stored.Cases{
		"each-accepted":  c.accepted,
		"each-respelled": c.respelled,
		"each-sized":     c.sized,
		"run-last-line":  c.lastLine,
	}
}

// observeBatch adds what stats reports about the case's scope to the answers.
func (c idemctl) observeBatch(r *stored.Run) {
	out, err := c.command("stats", "--scope", r.Key.ID, "--show-stderr", "-o", "json").Output()
	require.NoError(r, err)
	var batch struct {
		Done, Failed int
		List         struct {
			Items      int
			NotStarted int `json:"not_started"`
		}
		Errors []struct {
			LastLine string `json:"last_line"`
		}
	}
	require.NoError(r, json.Unmarshal(out, &batch))
	r.Observe("done:", batch.Done, "failed:", batch.Failed, "items:", batch.List.Items, "not started:", batch.List.NotStarted)
	for _, group := range batch.Errors {
		r.Observe("last line:", group.LastLine)
	}
}

// sized completes two of five items. A replay finds the size of the list, and resumes the batch with one more item.
func (c idemctl) sized(r *stored.Run) {
	each := func(items string, flags ...string) {
		r.Observe(c.batch(r, map[string]string{"list": items}, "", append(flags, "--file", "list", "-I", "@@"), "@@", "{}"))
	}
	const items = "a\nb\nc\nd\ne\n"
	if r.Writing {
		each(items, "--limit", "2")
		return
	}
	c.observeBatch(r)
	each(items + "f\n")
	c.observeBatch(r)
}

// eachRow runs a batch over a CSV file with the columns id and name.
func (c idemctl) eachRow(r *stored.Run, rows string, flags ...string) {
	flags = slices.Concat(flags, []string{"--file", "rows.csv", "--format", "csv", "--key", "{id}"})
	r.Observe(c.batch(r, map[string]string{"rows.csv": "id,name\n" + rows}, "", flags, "{id}", "{name}"))
}

// respelled completes two rows, and gives one of them a second spelling. A replay meets both spellings, and then respells the other row.
func (c idemctl) respelled(r *stored.Run) {
	c.eachRow(r, "00123,Ada\n007,Grace\n")
	if r.Writing {
		c.eachRow(r, "123,Ada\n007,Grace\n", "--on-respelled", "same")
		return
	}
	c.eachRow(r, "123,Ada\n007,Grace\n")
	c.eachRow(r, "123,Ada\n7,Grace\n8,Alan\n")
	c.eachRow(r, "123,Ada\n7,Grace\n8,Alan\n", "--on-respelled", "same")
}

// accepted completes a row and accepts a change to it. A replay meets the accepted row, and then the original one.
func (c idemctl) accepted(r *stored.Run) {
	if r.Writing {
		c.eachRow(r, "1,Ada\n")
		c.eachRow(r, "1,Grace\n", "--on-change", "accept")
		return
	}
	c.eachRow(r, "1,Grace\n")
	c.eachRow(r, "1,Ada\n")
}

// lastLine leaves a retryable and a final failure. A replay finds the last line of each, before and after it calls them again.
func (c idemctl) lastLine(r *stored.Run) {
	if !r.Writing {
		c.observeBatch(r)
	}
	fail := func(onFailure, code string) {
		script := `echo first >&2; echo "$0: 磁盘 $EFFECT" >&2; exit ` + code
		c.observe(r, "", "run", "--scope", r.Key.ID, "--key", onFailure, "--on-failure", onFailure, "--", "sh", "-c", script, onFailure)
	}
	fail("retry", "3")
	fail("replay", "4")
	c.observeBatch(r)
}

// purged returns the cases whose records are purged with a backup, and replayed after its import.
func (c idemctl) purged() stored.Cases {
	return stored.Join(c.batchDetails(), c.batchMarks(), c.batchLimits(), stored.Cases{"run-large": c.cases()["run-large"]})
}
