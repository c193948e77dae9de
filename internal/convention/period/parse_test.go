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

func TestNamesParse(t *testing.T) {
	now := time.Date(2026, 10, 25, 0, 30, 0, 0, time.UTC)
	for _, zone := range []string{"UTC", "Europe/Berlin", "Etc/GMT+2", "America/Argentina/Buenos_Aires"} {
		loc, err := time.LoadLocation(zone)
		require.NoError(t, err)
		z := Zone{zone, loc}
		for _, unit := range []Unit{Hour, Day, Week, Month} {
			want := unit.Name(now, z)
			require.Equal(t, unit.Start(now, z), unit.End(unit.Start(now, z).Add(-time.Second), z))
			for scope, id := range map[string]string{"run": ID("a", want), Scope("db_1.dump", want): "a"} {
				name, end := OfKey(scope, id)
				require.Equal(t, want, name)
				require.Equal(t, unit.End(now, z), end.UTC())
			}
		}
	}
}

func TestZonesAreLoadedOnce(t *testing.T) {
	_, first := Of("a@2026-10-25@Europe/Berlin")
	_, other := Of("b@2026-10-25@Asia/Tokyo")
	_, again := Of("c@2026-11@Europe/Berlin")
	require.Equal(t, "Asia/Tokyo", other.Location().String())
	require.Same(t, first.Location(), again.Location())
}
