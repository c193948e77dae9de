package human

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAge(t *testing.T) {
	t.Parallel()
	tests := []struct {
		in   time.Duration
		want string
	}{
		{0, "0s"},
		{7, "7ns"},
		{412 * time.Microsecond, "412µs"},
		{412 * time.Millisecond, "412ms"},
		{time.Second - 1, "999ms"},
		{time.Second, "1s"},
		{2100 * time.Millisecond, "2.1s"},
		{10*time.Second - 1, "9.9s"},
		{41*time.Second + 900*time.Millisecond, "41s"},
		{14*time.Minute + 59*time.Second, "14m"},
		{2 * time.Hour, "2h"},
		{48*time.Hour - 1, "47h"},
		{72 * time.Hour, "3d"},
		{2*year - 1, "729d"},
		{2 * year, "2y"},
		{-14 * time.Minute, "-14m"},
		{math.MaxInt64, "292y"},
		{math.MinInt64, "-292y"},
	}
	for _, tt := range tests {
		require.Equal(t, tt.want, Age(tt.in), "Age(%d)", tt.in)
	}
}

func TestRelative(t *testing.T) {
	t.Parallel()
	now := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	tests := []struct {
		in   time.Time
		want string
	}{
		{now, "now"},
		{now.Add(-999 * time.Millisecond), "now"},
		{now.Add(-2 * time.Hour), "2h ago"},
		{now.Add(-2100 * time.Millisecond), "2s ago"},
		{now.Add(22*time.Hour + time.Minute), "in 22h"},
		{time.Time{}, "-"},
		{now.AddDate(4000, 0, 0), "in 292y"},
		{time.Unix(0, 0).AddDate(-1000, 0, 0), "292y ago"},
	}
	for _, tt := range tests {
		require.Equal(t, tt.want, Relative(tt.in, now))
	}
}

func TestBytes(t *testing.T) {
	t.Parallel()
	tests := []struct {
		in   int64
		want string
	}{
		{0, "0 B"},
		{182, "182 B"},
		{1023, "1023 B"},
		{1024, "1.0 KiB"},
		{1024*1024 - 1, "1.0 MiB"},
		{4_300_000, "4.1 MiB"},
		{-2048, "-2.0 KiB"},
		{-5, "-5 B"},
		{math.MaxInt64, "8.0 EiB"},
		{math.MinInt64, "-8.0 EiB"},
	}
	for _, tt := range tests {
		require.Equal(t, tt.want, Bytes(tt.in), "Bytes(%d)", tt.in)
	}
}

func TestCount(t *testing.T) {
	t.Parallel()
	tests := []struct {
		in   int64
		want string
	}{
		{0, "0"},
		{999, "999"},
		{1000, "1,000"},
		{18204, "18,204"},
		{-100, "-100"},
		{-1234567, "-1,234,567"},
		{math.MinInt64, "-9,223,372,036,854,775,808"},
	}
	for _, tt := range tests {
		require.Equal(t, tt.want, Count(tt.in), "Count(%d)", tt.in)
	}
}

func TestInWords(t *testing.T) {
	t.Parallel()
	now := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	for d, want := range map[time.Duration][2]string{
		0:                       {"0 ms", "now"},
		-999 * time.Millisecond: {"999 ms", "now"},
		2100 * time.Millisecond: {"2 s", "2 s ago"},
		-14 * time.Minute:       {"14 min", "in 14 min"},
		2*day - 1:               {"47 h", "47 h ago"},
		3 * year:                {"1095 days", "1095 days ago"},
	} {
		require.Equal(t, want, [2]string{AgeInWords(d), RelativeInWords(now.Add(-d), now)}, d)
	}
}

func TestPlural(t *testing.T) {
	t.Parallel()
	require.Equal(t, "1 entry", Plural(1, "entry"))
	require.Equal(t, "2 entries", Plural(2, "entry"))
	require.Equal(t, "0 keys", Plural(0, "key"))
	require.Equal(t, "2,000 mismatches", Plural(uint64(2000), "mismatch"))
}
