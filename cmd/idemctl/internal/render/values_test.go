package render

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPercent(t *testing.T) {
	t.Parallel()
	tests := []struct {
		part, whole int64
		want        string
	}{
		{17906, 18204, "98.4%"},
		{12, 18204, "0.1%"},
		{1, 18204, "<0.1%"},
		{18203, 18204, "99.9%"},
		{0, 5, "0.0%"},
		{5, 5, "100.0%"},
		{0, 0, "-"},
	}
	for _, tt := range tests {
		require.Equal(t, tt.want, Percent(tt.part, tt.whole), "Percent(%d, %d)", tt.part, tt.whole)
	}
}

func TestCells(t *testing.T) {
	t.Parallel()
	require.Equal(t, Cell{Text: "18,204", Piped: "18204"}, CountCell(18204))
	require.Equal(t, Cell{Text: "4.1 MiB", Piped: "4300000"}, BytesCell(4_300_000))
	require.Equal(t, Cell{Text: "2h", Piped: "2h14m0s"}, AgeCell(134*time.Minute))
	require.Equal(t, Cell{Text: "failed", Style: Red}, Red.Text("failed"))
}

func TestTimeFormat(t *testing.T) {
	t.Parallel()
	now := time.Date(2030, 1, 2, 3, 4, 5, 600, time.FixedZone("x", 3600))
	then := now.Add(-2 * time.Hour)
	tests := []struct {
		flag string
		term Terminal
		want string
		text string
	}{
		{"", wideTTY(), "relative", "2h ago"},
		{"", Terminal{}, "iso", "2030-01-02T00:04:05Z"},
		{"relative", Terminal{}, "relative", "2h ago"},
		{"iso", wideTTY(), "iso", "2030-01-02T00:04:05Z"},
		{"unix", wideTTY(), "unix", "1893542645"},
	}
	for _, tt := range tests {
		format, err := ParseTimeFormat(tt.flag, tt.term)
		require.NoError(t, err)
		require.Equal(t, tt.want, string(format))
		require.Equal(t, tt.text, format.Format(then, now))
		require.Equal(t, "-", format.Format(time.Time{}, now))
	}

	_, err := ParseTimeFormat("soon", Terminal{})
	require.EqualError(t, err, `unknown time format "soon": use relative, iso or unix`)
}
