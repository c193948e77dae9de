package idem

import (
	"reflect"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// A MemoryStore keeps a new field of Record by itself, but the other stores need the codec.
// docs/architecture.md lists the other places that a new field touches.
func TestCodecKeepsEveryField(t *testing.T) {
	t.Parallel()
	rec := sampleRecord()
	rec.State, rec.Resume, rec.OnInterrupted, rec.fence = Interrupted, true, RecoveryRerun, 5
	rec.Steps, rec.ErrorNames = []StepResult{{Name: "seat", Value: []byte("1")}}, []string{"declined"}
	rec.Failures = &FailureHistory{Count: 2, Since: rec.CreatedAt, LastAt: rec.UpdatedAt, LastError: "down", RetryAt: rec.LeaseUntil}

	notStored := []string{"GraceUntil", "Replays", "LastReplayAt", "Mismatches", "DistinctMismatches", "Size"}
	for _, field := range reflect.VisibleFields(reflect.TypeFor[Record]()) {
		unset := reflect.ValueOf(rec).FieldByIndex(field.Index).IsZero()
		require.Equal(t, slices.Contains(notStored, field.Name), unset, "set %s above, or list it as not stored", field.Name)
	}

	data, err := MarshalRecord(rec)
	require.NoError(t, err)
	got, err := UnmarshalRecord(rec.Key, data)
	require.NoError(t, err)
	rec.Size = len(data)
	require.Equal(t, rec, got)
}
