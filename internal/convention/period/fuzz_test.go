package period

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// FuzzName checks that the name of a period is found in the keys of run and each, and that it tells when the period ends.
func FuzzName(f *testing.F) {
	units := []Unit{Hour, Day, Week, Month, Year, "3d", "400d", "1m", "48m", "90m", "3h", "12h"}
	var zones []Zone
	for i, seed := range []struct{ zone, at string }{
		{"UTC", "2026-12-31 23:59:59"},
		{"Etc/GMT+2", "2027-01-01 00:00:00"},
		{"Europe/Berlin", "2026-10-25 00:30:00"},
		{"America/Santiago", "2024-09-07 12:00:00"}, // the next midnight is skipped
		{"America/Havana", "2024-11-02 12:00:00"},   // the next midnight comes twice
		{"Asia/Amman", "2021-10-28 12:00:00"},       // the same, east of Greenwich
		{"Asia/Beirut", "2024-03-30 12:00:00"},
		{"Pacific/Apia", "2011-12-29 22:00:00"},        // the next day is skipped
		{"Australia/Lord_Howe", "2024-10-05 15:45:00"}, // clocks change by half an hour
		{"Pacific/Chatham", "2024-09-28 13:30:00"},     // clocks change at 02:45
	} {
		location, err := time.LoadLocation(seed.zone)
		require.NoError(f, err)
		at, err := time.Parse(time.DateTime, seed.at)
		require.NoError(f, err)
		zones = append(zones, Zone{seed.zone, location})
		for unit := range units {
			f.Add(uint32(at.Unix()), uint8(unit), uint8(i))
		}
	}
	f.Fuzz(func(t *testing.T, seconds uint32, u, z uint8) {
		at, unit, zone := time.Unix(int64(seconds), 0), units[int(u)%len(units)], zones[int(z)%len(zones)]
		want := unit.Name(at, zone)
		for scope, id := range map[string]string{"run": ID("ada@example.com", want), Scope("db_1.dump", want): "a"} {
			name, end := OfKey(scope, id)
			require.Equal(t, want, name)
			require.Equal(t, unit.End(at, zone).UTC(), end.UTC(), name)
		}
	})
}

// FuzzOf checks that the readers of an arbitrary id agree on its period.
func FuzzOf(f *testing.F) {
	for _, seed := range []string{"a", "a@2026-W53@UTC", "a@b@2026-10-25T02+02:00@Europe/Berlin", "a@2026-13@+01:00", "a@boot-0a", "a@2026-02-30T25+00:00"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, id string) {
		name, end := Of(id)
		require.Equal(t, In(id), name != "")
		require.True(t, name == "" && end.IsZero() || strings.HasSuffix(id, "@"+name))
		if place, found := PlaceOf("run", id); found {
			require.Equal(t, name, place.Name)
			require.Equal(t, "run/"+id, place.Prefix+place.Name)
			require.True(t, end.Equal(place.End()))
		}
	})
}
