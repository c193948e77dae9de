package idem

import (
	"encoding/hex"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Each line of the golden file is the stored form of one stage of an unresolved record.
func TestUnresolvedRecordFormatIsStable(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	golden, err := os.ReadFile("testdata/unresolved-v1.hex")
	require.NoError(t, err)
	lines := strings.Fields(string(golden))

	rec := sampleRecord()
	at := rec.UpdatedAt
	stages := []struct {
		name     string
		change   func()
		ordinary time.Duration
	}{
		{"claimed", func() {
			rec.State, rec.Value, rec.LeaseUntil, rec.ExpiresAt = Processing, nil, at.Add(time.Minute), at.Add(time.Minute+day)
			rec.applyFloor(rec.LeaseUntil, day)
		}, time.Minute + day},
		{"interrupted after failures", func() {
			rec.Failures = &FailureHistory{Count: 2, Since: rec.CreatedAt, LastAt: at, LastError: strings.Repeat("down ", 20)}
			rec.finish(Interrupted, at, day)
			rec.applyFloor(at, day)
		}, day},
		{"retained", func() { rec.Retain(at.Add(3*day + time.Microsecond)) }, 3*day + time.Microsecond},
		{"renewed by a blocked call", func() { rec.raise(at.Add(30*day), time.Hour) }, 3*day + time.Microsecond},
		{"moved to another clock", func() { rec.ExpiresAt = rec.ExpiresAt.Add(time.Hour) }, 3*day + time.Hour + time.Microsecond},
		{"extended directly", func() { rec.ExpiresAt = at.Add(200 * day) }, 200 * day},
		{"completed", func() { rec.finish(Completed, at, day) }, day},
	}
	require.Len(t, lines, len(stages))
	for i, stage := range stages {
		stage.change()
		data := stamped(&rec)
		require.Equal(t, lines[i], hex.EncodeToString(data), stage.name)
		got, err := UnmarshalRecord(rec.Key, data)
		require.NoError(t, err, stage.name)
		rec.Size = len(data)
		require.Equal(t, rec, got, stage.name)
		require.Empty(t, got.ErrorNames, stage.name)
		require.Equal(t, at.Add(stage.ordinary), got.OrdinaryExpiry(), stage.name)
	}
}
