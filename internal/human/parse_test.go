package human

import (
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/stretchr/testify/require"
)

func TestWords(t *testing.T) {
	t.Parallel()
	require.Equal(t, []string{"day", "in-progress", "", "Weekly"}, MatchWords("Daily, IN_PROGRESS,,Weekly", "day", "in-progress"))
}

func TestCutoff(t *testing.T) {
	t.Parallel()
	midnight, east := time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC), time.FixedZone("", 8*3600)
	for text, want := range map[string]time.Time{
		"2026-01-02": midnight.Add(-8 * time.Hour), "2026/1/2 8:00": midnight, "2026-01-02 utc": midnight,
		"2026-01-02T00:00:00Z": midnight, "2026-01-02 01:00:00.000+01": midnight, "2026-01-01 19:00 -0500": midnight,
		"2D": midnight.Add(-2 * day), "0001-01-01T00:00:00Z": {},
	} {
		c, err := ParseCutoff(text, east)
		require.NoError(t, err, text)
		require.False(t, c.IsZero(), text)
		require.WithinDuration(t, want, c.Ago(midnight), 0, text)
	}
	for _, text := range []string{"1M", "1y6M", "1 month", "01/02/2026", "26-01-02", "2026-02-30", "2026-01-02-14", "2026-01-02 10:00 CST", "20260102", "30", "-1d", " "} {
		_, err := ParseCutoff(text, east)
		require.Error(t, err, text)
	}
}

func TestZone(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"utc": "UTC", "etc/utc": "Etc/UTC", "america/new_york": "America/New_York", "us/eastern": "US/Eastern", "Zulu": "Zulu", "mars": "mars",
	} {
		if _, err := time.LoadLocation(text); err == nil {
			want = text // the file system may ignore case
		}
		require.Equal(t, want, ZoneName(text))
	}
}

func FuzzSpellings(f *testing.F) {
	for _, seed := range []string{"1d12h", "-3w", "1h0.5µs", "106751d24h", "..d", "10 MB", "2026-01-02T03:04:05+01:00"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if want, err := time.ParseDuration(text); err == nil {
			got, err := ParseDuration(text)
			require.NoError(t, err)
			require.Equal(t, want, got)
		}
		if c, err := ParseCutoff(text, time.UTC); err == nil && !c.IsZero() {
			again, err := ParseCutoff(c.String(), time.UTC)
			require.NoError(t, err)
			require.True(t, c.Ago(time.Time{}).Equal(again.Ago(time.Time{})))
		}
		if n, err := ParseSize(text); err == nil {
			require.GreaterOrEqual(t, n, int64(0))
		}
	})
}
