package period

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var utc = Zone{Name: "UTC", Location: time.UTC}

func TestParseUnit(t *testing.T) {
	for text, want := range map[string]Unit{"60m": Hour, "1h": Hour, "1440m": Day, "1d": Day, "120m": "2h", "48h": "2d", "07d": "7d", "90m": "90m"} {
		got, err := ParseUnit(text)
		require.NoError(t, err)
		require.Equal(t, want, got, text)
	}
}

func TestRetentionCoversThePeriod(t *testing.T) {
	now := parseTime(t, "2026-12-02T20:00:00Z")
	for chosen, want := range map[time.Duration]time.Duration{0: 724 * time.Hour, 800 * time.Hour: 800 * time.Hour} {
		c, err := Schedule{Unit: Month, Zone: utc, Retention: chosen}.Begin(t.Context(), now)
		require.NoError(t, err)
		require.Equal(t, want, c.Retention)
	}
	_, err := Schedule{Unit: Month, Zone: utc, Retention: 24 * time.Hour}.Begin(t.Context(), now)
	require.EqualError(t, err, "24h0m0s ends before the month does, which has 700h0m0s to go")
}

func TestPeriodFromTheEnvironment(t *testing.T) {
	began := parseTime(t, "2026-11-30T23:00:00Z")
	job, err := Schedule{Unit: Day, Zone: utc}.Begin(t.Context(), began)
	require.NoError(t, err)
	running := strings.TrimPrefix(job.Env()[0], Variable+"=")
	gone := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^$")
	require.NoError(t, gone.Run())
	bare := func(pid int) string { return fmt.Sprintf("p1:unknown:%d %d %s", pid, began.Unix(), job.Name) }
	for name, tt := range map[string]struct {
		inherited string
		after     time.Duration
		nested    bool
	}{
		"a running job":               {running, 2 * time.Hour, true},
		"a job that has run for days": {running, 100 * time.Hour, true},
		"an outer job":                {running + "," + bare(gone.Process.Pid), 2 * time.Hour, true},
		"a job that has ended":        {bare(gone.Process.Pid), 2 * time.Hour, false},
		"a bare pid":                  {bare(os.Getppid()), 2 * time.Hour, true},
		"a pid that may be reused":    {bare(os.Getppid()), 100 * time.Hour, false},
		"nonsense":                    {"a b c,,", 2 * time.Hour, false},
	} {
		now := began.Add(tt.after)
		c, err := Schedule{Unit: Day, Zone: utc, Inherited: tt.inherited}.Begin(t.Context(), now)
		require.NoError(t, err, name)
		require.Equal(t, tt.nested, c.Name == job.Name, name)
		require.True(t, c.End.After(now) && c.KeptUntil.After(now) && c.Retention > 24*time.Hour, name)
	}
}
