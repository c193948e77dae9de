package period

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestSamePeriod(t *testing.T) {
	began := time.Date(2026, 11, 30, 10, 15, 0, 0, time.UTC)
	for _, tt := range []struct {
		own, other string
		same       bool
	}{
		{"a@2026-11@UTC", "a@2026-11@Asia/Tokyo", true},
		{"a@2026-11@UTC", "a@2026-11@+09:00", true},
		{"a@2026-11@UTC", "a@2026-10@Asia/Tokyo", false},
		{"a@2026-11@UTC", "a@2026-11-30@UTC", false},
		{"a@2026-11@UTC", "a@b@2026-11@UTC", false},
		{"a@2026-W49@UTC", "a@2026-W49@Etc.GMT_5", true},
		{"a@2026-11-30@UTC", "a@2026-12-01@Pacific.Kiritimati", false},
		{"a@2026-11-30T10+00:00@UTC", "a@2026-11-30T05-05:00@America/New_York", true},
		{"a@2026-11-30T10_00:00@UTC", "a@2026-11-30T19_09:00", true},
		{"a@2026-11-30T10+00:00@UTC", "a@2026-11-30T10+01:00@Europe/Berlin", false},
		{"a@2026-11-30T10+00:00@UTC", "a@2026-11-30T15+05:30@Asia/Kolkata", true},
		{"a@2026-11-30T10+00:00@UTC", "a@2026-11-30T16+05:30@Asia/Kolkata", false},
		{"a@3d-2026-11-30@UTC", "a@3d-2026-11-30@Asia/Tokyo", true},
		{"a@3d-2026-11-30@UTC", "a@2d-2026-11-30@UTC", false},
		{"a@3d-2026-11-30@UTC", "a@2026-11-30@UTC", false},
		{"a@year-2026@UTC", "a@year-2026@+09:00", true},
		{"a@15m-2026-11-30T10:15+00:00@UTC", "a@15m-2026-11-30T15:45_05:30@Asia.Kolkata", true},
		{"a@15m-2026-11-30T10:15+00:00@UTC", "a@15m-2026-11-30T10:00+00:00", false},
		{"a@15m-2026-11-30T10:15+00:00@UTC", "a@30m-2026-11-30T10:00+00:00@UTC", false},
	} {
		own, found := PlaceOf(tt.own, "")
		require.True(t, found, tt.own)
		other, found := PlaceOf(tt.other, "")
		require.True(t, found, tt.other)
		assert.Equal(t, tt.same, own.SamePeriod(other, began), "%s and %s", tt.own, tt.other)
	}
}
