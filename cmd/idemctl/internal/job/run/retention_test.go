package run

import (
	"io"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
)

// Each record ran two hours ago, and the call has a retention of one hour.
func TestOutlivesRetention(t *testing.T) {
	t.Parallel()
	a := &app.App{
		Err: io.Discard, Getenv: func(string) string { return "" },
		Flags: app.GlobalFlags{DB: filepath.Join(t.TempDir(), "idem.db"), LockTimeout: time.Minute},
	}
	defer a.Close()
	r := &onceRun{Call: job.Call{App: a, Flags: job.Flags{Retention: time.Hour, Lease: time.Hour}}}
	r.flags.Retention, r.flags.RetentionSet = time.Hour, true
	_, err := r.Open(t.Context())
	require.NoError(t, err)
	ran := r.Store.Now().Add(-2 * time.Hour)

	for name, c := range map[string]struct {
		kept      time.Duration
		periodEnd time.Time
		outlives  bool
	}{
		"kept for a day":             {kept: 24 * time.Hour, outlives: true},
		"expired during the replay":  {kept: time.Hour},
		"kept until its period ends": {kept: 24 * time.Hour, periodEnd: time.Now().Add(time.Minute)},
	} {
		r.flags.periodEnd = c.periodEnd
		rec := &idem.Record{UpdatedAt: ran, ExpiresAt: ran.Add(c.kept)}
		require.Equal(t, c.outlives, r.outlivesRetention(rec), name)
	}
}
