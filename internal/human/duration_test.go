package human

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDuration(t *testing.T) {
	t.Parallel()
	tests := []struct {
		in   string
		want time.Duration
	}{
		{"0", 0},
		{"30D", 30 * day},
		{"1y", 365 * day},
		{"10min", 10 * time.Minute},
		{"10MIN", 10 * time.Minute},
		{"5MS", 5 * time.Millisecond},
		{" 1 Day 12 hours ", 36 * time.Hour},
		{"90s", 90 * time.Second},
		{"1h30m", 90 * time.Minute},
		{"30d", 30 * day},
		{"1d12h", 36 * time.Hour},
		{"12h1d", 36 * time.Hour},
		{"1w2d", 9 * day},
		{"1.5d", 36 * time.Hour},
		{".5w", 84 * time.Hour},
		{"0.1d", 2*time.Hour + 24*time.Minute},
		{"0.3d", 7*time.Hour + 12*time.Minute},
		{"1d250µs", day + 250*time.Microsecond},
		{"-1d12h", -36 * time.Hour},
		{"+2d", 2 * day},
		{"106751d", 106751 * day},
		{"-2562047h47m16.854775808s", math.MinInt64},
	}
	for _, tt := range tests {
		got, err := ParseDuration(tt.in)
		require.NoError(t, err, tt.in)
		require.Equal(t, tt.want, got, tt.in)
	}
}

func TestDurationErrors(t *testing.T) {
	t.Parallel()
	for _, in := range []string{
		"", "-", "10", "1d5", "10x", "1d-2h", "d", ".d", "1.2.3d", "1 2d", "1,5d", "1m s", "1\x1bd", "--1d", "0x1d", "1e3d",
		"106752d", "106751d24h", "99999999999999999999w", "9999999h",
	} {
		d, err := ParseDuration(in)
		require.Zero(t, d, in)
		require.EqualError(t, err, fmt.Sprintf("invalid duration %q: use numbers with the units ms, s, m, h, d, w or y, such as 90s, 12h or 30d (the maximum retention is 1830d)", in))
	}
}
