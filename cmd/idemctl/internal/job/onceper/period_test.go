package onceper

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/internal/convention/period"
)

func TestPeriodKey(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name   string
		period period.Unit
		zone   string
		at     []string // all in one period
		want   string
	}{
		{"hour", period.Hour, "UTC", []string{"2026-11-30T23:00:00Z", "2026-11-30T23:59:59Z"}, "2026-11-30T23+00:00@UTC"},
		{"first of a repeated hour", period.Hour, "Europe/Berlin", []string{"2026-10-25T00:00:00Z", "2026-10-25T00:59:59Z"}, "2026-10-25T02+02:00@Europe/Berlin"},
		{"second of a repeated hour", period.Hour, "Europe/Berlin", []string{"2026-10-25T01:00:00Z", "2026-10-25T01:59:59Z"}, "2026-10-25T02+01:00@Europe/Berlin"},
		{"half an hour of offset", period.Hour, "Asia/Kolkata", []string{"2026-11-30T00:30:00Z", "2026-11-30T01:29:59Z"}, "2026-11-30T06+05:30@Asia/Kolkata"},
		{"half an hour is repeated", period.Hour, "Australia/Lord_Howe", []string{"2026-04-04T15:00:00Z", "2026-04-04T15:29:59Z"}, "2026-04-05T01+10:30@Australia/Lord_Howe"},
		{"day in another zone", period.Day, "Asia/Tokyo", []string{"2026-11-29T15:00:00Z", "2026-11-30T14:59:59Z"}, "2026-11-30@Asia/Tokyo"},
		{"day of 25 hours", period.Day, "Europe/Berlin", []string{"2026-10-24T22:00:00Z", "2026-10-25T22:59:59Z"}, "2026-10-25@Europe/Berlin"},
		{"day of 23 hours", period.Day, "Europe/Berlin", []string{"2026-03-28T23:00:00Z", "2026-03-29T21:59:59Z"}, "2026-03-29@Europe/Berlin"},
		{"day without midnight", period.Day, "America/Sao_Paulo", []string{"2018-11-04T03:00:00Z", "2018-11-05T01:59:59Z"}, "2018-11-04@America/Sao_Paulo"},
		{"day before it", period.Day, "America/Sao_Paulo", []string{"2018-11-03T03:00:00Z", "2018-11-04T02:59:59Z"}, "2018-11-03@America/Sao_Paulo"},
		{"day without midnight, further east", period.Day, "Asia/Beirut", []string{"2026-03-28T22:00:00Z", "2026-03-29T20:59:59Z"}, "2026-03-29@Asia/Beirut"},
		{"week over the new year", period.Week, "UTC", []string{"2026-12-28T00:00:00Z", "2027-01-03T23:59:59Z"}, "2026-W53@UTC"},
		{"week that begins in the old year", period.Week, "UTC", []string{"2024-12-30T00:00:00Z", "2025-01-05T23:59:59Z"}, "2025-W01@UTC"},
		{"month", period.Month, "Pacific/Auckland", []string{"2026-10-31T11:00:00Z", "2026-11-30T10:59:59Z"}, "2026-11@Pacific/Auckland"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			z, err := namedZone("--tz", tt.zone)
			require.NoError(t, err)
			for _, at := range tt.at {
				got := tt.period.Name(parseTime(t, at), z)
				require.Equal(t, tt.want, got, at)
				require.NoError(t, idem.Key{Scope: "run", ID: "x@" + got}.Validate())
			}
		})
	}
}

// A second after, or before, each period another one begins or ends.
func TestPeriodKeyChanges(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"UTC", "Europe/Berlin", "America/Sao_Paulo", "Australia/Lord_Howe"} {
		z, err := namedZone("--tz", name)
		require.NoError(t, err)
		for _, p := range []period.Unit{period.Hour, period.Day, period.Week, period.Month} {
			last, seen := "", map[string]bool{}
			for at := parseTime(t, "2018-01-01T00:00:00Z"); at.Year() < 2020; at = at.Add(30 * time.Minute) {
				key := p.Name(at, z)
				if key == last {
					continue
				}
				require.False(t, seen[key], "%s comes back at %s", key, at)
				seen[key], last = true, key
			}
		}
	}
}

// A period ends when its name does, to the second, whatever the clocks do in it.
func TestPeriodEnd(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name   string
		period period.Unit
		zone   string
		at     string
		want   string
	}{
		{"hour", period.Hour, "UTC", "2026-11-30T23:10:00.5Z", "2026-12-01T00:00:00Z"},
		{"first of a repeated hour", period.Hour, "Europe/Berlin", "2026-10-25T00:10:00Z", "2026-10-25T01:00:00Z"},
		{"half an hour is repeated", period.Hour, "Australia/Lord_Howe", "2026-04-04T15:10:00Z", "2026-04-04T15:30:00Z"},
		{"day", period.Day, "Asia/Tokyo", "2026-11-30T14:59:59Z", "2026-11-30T15:00:00Z"},
		{"day of 25 hours", period.Day, "Europe/Berlin", "2026-10-24T22:00:00Z", "2026-10-25T23:00:00Z"},
		{"day before one without midnight", period.Day, "America/Sao_Paulo", "2018-11-03T12:00:00Z", "2018-11-04T03:00:00Z"},
		{"week over the new year", period.Week, "UTC", "2026-12-28T00:00:00Z", "2027-01-04T00:00:00Z"},
		{"month", period.Month, "Europe/Berlin", "2026-10-01T12:00:00Z", "2026-10-31T23:00:00Z"},
		{"longest month", period.Month, "UTC", "2026-12-01T00:00:00Z", "2027-01-01T00:00:00Z"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			z, err := namedZone("--tz", tt.zone)
			require.NoError(t, err)
			require.Equal(t, tt.want, tt.period.End(parseTime(t, tt.at), z).UTC().Format(time.RFC3339))
		})
	}
}

func TestCoverPeriod(t *testing.T) {
	t.Parallel()
	byDefault := job.Flags{Retention: app.DefaultRetention}
	require.NoError(t, cover(&byDefault, period.Month, 700*time.Hour))
	require.Equal(t, 724*time.Hour, byDefault.Retention)

	long := job.Flags{Retention: 800 * time.Hour, RetentionSet: true}
	require.NoError(t, cover(&long, period.Month, 700*time.Hour))
	require.Equal(t, 800*time.Hour, long.Retention, "as it was given")

	short := job.Flags{Retention: 24 * time.Hour, RetentionSet: true}
	err := cover(&short, period.Month, 700*time.Hour)
	require.ErrorContains(t, err, "--retention 24h0m0s ends before the month does, which has 700h0m0s to go")
	require.Equal(t, app.ExitUsage, (&app.App{Err: &bytes.Buffer{}}).Report(t.Context(), err))
}

func TestPeriodKeyNamelessZone(t *testing.T) {
	t.Parallel()
	berlin, err := namedZone("--tz", "Europe/Berlin")
	require.NoError(t, err)
	nameless := period.Zone{Name: "", Location: berlin.Location}
	tests := []struct {
		period period.Unit
		at     []string
		want   string
	}{
		{period.Hour, []string{"2026-10-25T01:00:00Z"}, "2026-10-25T02+01:00"},
		{period.Day, []string{"2026-10-24T22:00:00Z", "2026-10-25T22:59:59Z"}, "2026-10-25@+02:00"},
		{period.Week, []string{"2026-10-18T22:00:00Z", "2026-10-25T22:59:59Z"}, "2026-W43@+02:00"},
		{period.Week, []string{"2026-12-27T23:00:00Z", "2027-01-03T22:59:59Z"}, "2026-W53@+01:00"},
		{period.Month, []string{"2026-09-30T22:00:00Z", "2026-10-31T22:59:59Z"}, "2026-10@+02:00"},
	}
	for _, tt := range tests {
		for _, at := range tt.at {
			require.Equal(t, tt.want, tt.period.Name(parseTime(t, at), nameless), "%s %s", tt.period, at)
		}
	}
}

func TestFindZone(t *testing.T) {
	t.Parallel()
	noLink := errors.New("no link")
	tests := []struct {
		name, flag, tz, link string
		want                 string // "" for an error
	}{
		{"flag", "Asia/Tokyo", "Europe/Berlin", "", "Asia/Tokyo"},
		{"environment", "", "Europe/Berlin", "../usr/share/zoneinfo/Asia/Tokyo", "Europe/Berlin"},
		{"environment with colon", "", ":Europe/Berlin", "", "Europe/Berlin"},
		{"environment with path", "", "/usr/share/zoneinfo/Europe/Berlin", "", "Europe/Berlin"},
		{"link", "", "", "../usr/share/zoneinfo/Asia/Tokyo", "Asia/Tokyo"},
		{"link into posix", "", "", "/usr/share/zoneinfo/posix/Asia/Tokyo", "Asia/Tokyo"},
		{"link on a Mac", "", "", "/var/db/timezone/zoneinfo/Asia/Tokyo", "Asia/Tokyo"},
		{"unknown flag", "Europe/Atlantis", "", "", ""},
		{"a flag that names nothing", "Local", "", "", ""},
		{"an invalid rule, which Go would take for UTC", "", "CET-1CEST,M13", "", ""},
		{"a misspelled name", "", "Etc/GTM+1", "", ""},
		{"environment names the link", "", ":/etc/localtime", "/usr/share/zoneinfo/Asia/Tokyo", "Asia/Tokyo"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			z, err := findZone(tt.flag, func(string) string { return tt.tz }, func(string) (string, error) {
				if tt.link == "" {
					return "", noLink
				}
				return tt.link, nil
			})
			if tt.want == "" {
				require.Error(t, err)
				return
			}
			require.NoError(t, err)
			require.Equal(t, tt.want, z.Name)
			require.Equal(t, tt.want, z.Location.String())
		})
	}
}

func parseTime(t *testing.T, text string) time.Time {
	t.Helper()
	at, err := time.Parse(time.RFC3339, text)
	require.NoError(t, err)
	return at
}
