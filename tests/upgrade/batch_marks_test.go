package upgrade_test

import (
	"encoding/json"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/stored"
)

// batchMarks returns the cases of rows that are marked as respelled, or renewed.
func (c idemctl) batchMarks() stored.Cases {
	return stored.Cases{"each-marked": c.marked, "each-renewed": c.renewed}
}

// marked gives one of two rows a second spelling. Because the earlier record is marked, a replay counts three records as two rows.
func (c idemctl) marked(r *stored.Run) {
	if r.Writing {
		c.respelled(r)
		return
	}
	c.observeBatch(r)
	c.eachRow(r, "00123,Ada\n007,Grace\n")
	c.observeBatch(r)
}

// renewed completes two rows and renews the first. A replay finds that it outlasts the second, and skips both.
func (c idemctl) renewed(r *stored.Run) {
	const rows = "1,Ada\n2,Grace\n"
	if r.Writing {
		c.eachRow(r, rows, "--retention", "10d")
		c.eachRow(r, "1,Ada\n", "--retention", "100d", "--keep-listed")
		return
	}
	r.Observe("renewed by:", c.expiry(r, "1").Sub(c.expiry(r, "2")).Round(time.Hour))
	c.eachRow(r, rows)
}

// expiry returns when a key of the case's scope expires.
func (c idemctl) expiry(r *stored.Run, id string) time.Time {
	out, err := c.command("get", r.Key.ID+"/"+id, "-o", "json").Output()
	require.NoError(r, err)
	var record struct {
		ExpiresAt time.Time `json:"expires_at"`
	}
	require.NoError(r, json.Unmarshal(out, &record))
	require.NotZero(r, record.ExpiresAt, "%s", out)
	return record.ExpiresAt
}
