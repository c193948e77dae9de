package idem

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestStoredFailureHistory(t *testing.T) {
	t.Parallel()
	at := time.UnixMicro(36 * 36).UTC()
	late := time.Date(9999, 12, 31, 0, 0, 0, 0, time.UTC)
	longest := strings.Repeat("é", maxLastErrorBytes/2)
	for name, c := range map[string]struct {
		names, stored []string
		history       FailureHistory
	}{
		"own error": {
			history: FailureHistory{Count: 37, Since: at, LastAt: at, LastError: "declined"},
			stored:  []string{"idem.failures 11 100 100 0 ="},
		},
		"earlier error": {
			names:   []string{"|name"},
			history: FailureHistory{Count: 1, Since: at, LastAt: at, RetryAt: at, LastError: "down ="},
			stored:  []string{"|name", "idem.failures 1 100 100 100", "|down ="},
		},
		"largest": {
			names:   []string{"floor 2330 2304h0m0s 24h0m0s"},
			history: FailureHistory{Count: maxFailures, Since: late, LastAt: late, RetryAt: late, LastError: longest},
		},
		"largest head": {
			history: FailureHistory{Count: maxFailures, Since: late, LastAt: late, RetryAt: late, LastError: "declined"},
		},
	} {
		rec := sampleRecord()
		rec.ErrorNames, rec.Failures = c.names, &c.history
		data, err := MarshalRecord(rec)
		require.NoError(t, err, name)
		got, err := UnmarshalRecord(rec.Key, data)
		require.NoError(t, err, name)
		rec.Size = len(data)
		require.Equal(t, rec, got, name)

		// To an earlier release, it is a valid record with more names.
		rec.ErrorNames, rec.Failures = storedNames(&rec), nil
		plain, err := MarshalRecord(rec)
		require.NoError(t, err, name)
		require.Equal(t, data, plain, name)
		if c.stored != nil {
			require.Equal(t, c.stored, rec.ErrorNames, name)
		}
	}
}

func TestErrorNamesTakePrecedenceOverTheHistory(t *testing.T) {
	t.Parallel()
	for n := 1; n <= maxErrorNames; n++ {
		rec := sampleRecord()
		rec.ErrorNames = slices.Repeat([]string{"|"}, n)
		rec.Failures = &FailureHistory{Count: 1, LastError: strings.Repeat("x", maxLastErrorBytes)}
		data, err := MarshalRecord(rec)
		require.NoError(t, err)
		got, err := UnmarshalRecord(rec.Key, data)
		require.NoError(t, err)
		require.Equal(t, rec.ErrorNames, got.ErrorNames)
		require.Equal(t, n < maxErrorNames, got.Failures != nil)
	}
}

func TestFailureHistoryMovesWithTheClock(t *testing.T) {
	t.Parallel()
	rec := sampleRecord()
	rec.Failures = &FailureHistory{Count: 1, Since: rec.CreatedAt, LastAt: rec.UpdatedAt}
	moved := rec.shifted(time.Hour)
	require.Equal(t, &FailureHistory{Count: 1, Since: moved.CreatedAt, LastAt: moved.UpdatedAt}, moved.Failures)
	require.Equal(t, rec.CreatedAt, rec.Failures.Since)
}
