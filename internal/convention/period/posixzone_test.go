package period

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPOSIXZones(t *testing.T) {
	t.Parallel()
	const berlin = "CET-1CEST,M3.5.0,M10.5.0/3"
	for _, tt := range []struct{ tz, at, want string }{
		{"UTC0", "2026-07-01T22:30:00Z", "2026-07-01@UTC"},
		{"JST-9", "2026-07-01T15:00:00Z", "2026-07-02@+09:00"},
		{"<+0530>-5:30", "2026-07-01T18:29:59Z", "2026-07-01@+05:30"},
		{berlin, "2026-01-01T22:30:00Z", "2026-01-01@+01:00"},
		{berlin, "2026-10-24T22:00:00Z", "2026-10-25@+02:00"},
		{berlin, "2026-10-25T22:59:59Z", "2026-10-25@+02:00"},
	} {
		z, err := findZone("", func(string) string { return tt.tz }, os.Readlink)
		require.NoError(t, err)
		require.Equal(t, tt.want, Day.Name(parseTime(t, tt.at), z), tt.tz)
	}
}
