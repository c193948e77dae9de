package sheet

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// FuzzParseDate checks that a date that needs no order has one reading, and that the default zone applies exactly if it names none.
func FuzzParseDate(f *testing.F) {
	for _, seed := range []string{"2026-01-31 15:04:05.5+01", "31.1.2026 3:04 pm", "1/2/26", "2/2/2026", "Jan 2, 2026, 15:04 GMT", "2026年1月2日", "20260131T15:04Z"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		date, zoned, err := ParseDate(text, "", time.UTC)
		if err != nil {
			require.Contains(t, []error{errDate, errDateOrder}, err)
			return
		}
		if !zoned {
			date = date.Add(-time.Hour)
		}
		readings := 0
		for _, order := range []string{DayFirst, MonthFirst} {
			if got, _, err := ParseDate(text, order, time.FixedZone("", 3600)); err == nil {
				require.Equal(t, date.UTC(), got.UTC())
				readings++
			}
		}
		require.Positive(t, readings)
	})
}
