package period

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// FuzzZone checks that a zone from --tz or TZ gives periods that are recognized in a key, and that its name selects it again.
func FuzzZone(f *testing.F) {
	for _, seed := range []string{"utc", "europe/berlin", "Etc/UTC", "Etc/GMT+2", ":Asia/Tokyo", "zoneinfo/posix/UTC", "CET-1CEST,M3.5.0,M10.5.0/3", "<+0330>-3:30", "Local"} {
		f.Add(seed, false)
		f.Add(seed, true)
	}
	now := time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)
	find := func(flag, variable string) (Zone, error) {
		return findZone(flag, func(string) string { return variable }, func(string) (string, error) { return "", os.ErrNotExist })
	}
	f.Fuzz(func(t *testing.T, text string, inVariable bool) {
		if filepath.IsAbs(strings.TrimPrefix(text, ":")) {
			return // it would read a file
		}
		flag, variable := text, "UTC"
		if inVariable {
			flag, variable = "", text
		}
		zone, err := find(flag, variable)
		if err != nil {
			require.ErrorContains(t, err, "is not the name of a time zone")
			return
		}
		name := Day.Name(now, zone)
		got, _ := Of(ID("job", name))
		require.Equal(t, name, got)
		if zone.Name != "" {
			again, err := find(zone.Name, "")
			require.NoError(t, err)
			require.Equal(t, Hour.Name(now, zone), Hour.Name(now, again))
		}
	})
}
