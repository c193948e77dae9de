package period

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOf(t *testing.T) {
	for suffix, want := range map[string]string{
		"2026-10-25T02+02:00@Europe/Berlin": "2026-10-25 01:00:00",
		"2026-10-25T02+05:30":               "2026-10-24 21:30:00",
		"2026-10-25@Europe/Berlin":          "2026-10-25 23:00:00",
		"2026-W53@UTC":                      "2027-01-04 00:00:00",
		"2026-12@UTC":                       "2027-01-01 00:00:00",
		"2026-12@+01:00":                    "0001-01-01 00:00:00",
		"boot-0a1b-2c3d":                    "0001-01-01 00:00:00",
	} {
		period, end := Of("ada@example.com@" + suffix)
		require.Equal(t, []string{suffix, want}, []string{period, end.UTC().Format(time.DateTime)})
	}
	period, _ := Of("backup@2026-10-25")
	require.Empty(t, period)
}
