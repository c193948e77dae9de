package selectortest

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// These are the hours for which a job keeps a key by default, and the expiry after a renewal.
const (
	jobRetention = 400 * 24
	justRenewed  = 500 * 24
)

// jobAge is the age of the jobs' records in hours, which exceeds that of every selector.
const jobAge = 40

// addJobs adds ids that begin alike, and the items of a job that is still called and of one that
// has stopped. It writes only the records of their scopes.
func (s *Store) addJobs(t *testing.T, store idem.Store) {
	t.Helper()
	for _, r := range []record{
		{scope: "mail", id: "ada", state: "completed", expires: justRenewed, kept: true},
		{scope: "mail", id: "ada@acme.example", state: "failed", expires: justRenewed, kept: true},
		{scope: "mail", id: "no longer listed", state: "completed", expires: jobRetention},
		{scope: "mail", id: "blocks the job", state: "interrupted", expires: justRenewed, kept: true},
		{scope: "stopped", id: "ada@other.example", state: "completed", expires: justRenewed},
		{scope: "run", id: "ada@2126-11-30@UTC", state: "completed", expires: jobAge, kept: true},
		{scope: "run", id: "ada@acme.example@2126-11-30@UTC", state: "completed", expires: jobAge, kept: true},
	} {
		r.kind, r.created, r.active = "run", jobAge, jobAge
		s.records = append(s.records, r)
	}
	for scope, until := range map[string]time.Time{"mail": s.at(1), "stopped": s.at(-jobAge)} {
		began := s.at(-jobAge)
		_, err := store.Create(t.Context(), idem.Record{
			Key: idem.Key{Scope: "each.command", ID: scope}, Kind: "each.command", State: idem.Completed,
			CreatedAt: began, StartedAt: began, UpdatedAt: began, ExpiresAt: s.at(justRenewed),
			Value: fmt.Appendf(nil, `{"listed":{"since":%q,"until":%q,"retention_ns":%d}}`,
				began.Format(time.RFC3339), until.Format(time.RFC3339), int64(jobRetention*time.Hour)),
		})
		require.NoError(t, err)
	}
}

// withID selects an id, and the periods of the job with that id.
func withID(id string) condition {
	return condition{"id", id, func(r *record) bool { return r.id == id || r.id == id+"@2126-11-30@UTC" }}
}

// olderThan takes the number of hours, and the text that stands for it.
func olderThan(hours int, text string) condition {
	return condition{"older_than", text, func(r *record) bool {
		if r.state == "processing" {
			return r.created >= hours
		}
		return r.active >= hours
	}}
}
