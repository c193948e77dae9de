package records

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// A pass is a query, and the number of records that the caller takes of it; 0 is all.
type pass struct {
	query idem.Query
	take  int
}

func TestRetryableFailuresAreCountedOnce(t *testing.T) {
	t.Parallel()
	const each = 10
	for name, c := range map[string]struct {
		passes   []pass
		complete bool // the hint needs no store
	}{
		"a whole list":            {[]pass{{}}, true},
		"a list that is cut":      {[]pass{{take: 3}}, false},
		"the same, then the rest": {[]pass{{take: 3}, {query: idem.Query{After: "s/01-failed"}}}, true},
		"two whole lists":         {[]pass{{}, {}}, true},
		"a later page":            {[]pass{{query: idem.Query{After: "s/05"}}}, false},
		"a prefix":                {[]pass{{query: idem.Query{Prefix: "s/05"}}}, false},
		"no list":                 {nil, false},
	} {
		for _, served := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, served %t", name, served), func(t *testing.T) {
				t.Parallel()
				path := filepath.Join(needs.SocketDir(t), "idem.db")
				g, err := idem.Open(path, admin.Socket(admin.Config{}))
				require.NoError(t, err)
				defer func() { require.NoError(t, g.Close()) }()
				for i := range each {
					for name, state := range map[string]idem.State{"completed": idem.Completed, "failed": idem.Failed, "retryable": idem.Interrupted} {
						rec := idem.Record{Key: idem.Key{Scope: "s", ID: fmt.Sprintf("%02d-%s", i, name)}, State: state, ExpiresAt: time.Now().Add(time.Hour)}
						rec.Resume = state == idem.Interrupted
						_, err := g.Store().Create(t.Context(), rec)
						require.NoError(t, err)
					}
				}
				if !served {
					require.NoError(t, g.Close())
				}

				var notes strings.Builder
				a := &app.App{Err: &notes, Getenv: func(string) string { return "" }, Flags: app.GlobalFlags{DB: path, LockTimeout: time.Minute}}
				defer a.Close()
				r, err := NewReader(t.Context(), a)
				require.NoError(t, err)
				var failed Filter
				failed.States = []string{"failed"}
				r.Select(&failed)
				for _, p := range c.passes {
					r.Page = p.take
					taken := 0
					for e, err := range r.Entries(t.Context(), p.query, func(*Entry) bool { return true }) {
						require.NoError(t, err)
						require.Equal(t, "failed", e.State)
						taken++
						if taken == p.take {
							break
						}
					}
				}
				if c.complete {
					require.NoError(t, g.Close())
					require.NoError(t, os.Remove(path))
				}
				require.NoError(t, r.HintRetryable(t.Context(), &failed))
				require.Contains(t, notes.String(), fmt.Sprintf("The state retryable has %d more failures", each))
			})
		}
	}
}
