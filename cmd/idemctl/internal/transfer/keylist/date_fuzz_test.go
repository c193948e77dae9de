package keylist

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/cmd/idemctl/internal/sheet"
)

// FuzzDate checks that an instant survives each form in which databases and spreadsheets export it.
func FuzzDate(f *testing.F) {
	f.Add(uint32(0), int8(0))
	f.Add(uint32(790_000_000), int8(-14))
	f.Fuzz(func(t *testing.T, seconds uint32, quarters int8) {
		const firstWithTenDigits = 1_000_000_000
		want := time.Unix(firstWithTenDigits+int64(seconds), 0).In(time.FixedZone("", int(quarters)%57*15*60))
		p := &parser{Options: Options{DateOrder: sheet.DayFirst, Zone: want.Location()}}
		texts := []string{fmt.Sprint(want.Unix()), fmt.Sprint(want.UnixMilli()), fmt.Sprint(want.UnixNano())}
		for _, layout := range []string{time.RFC3339, time.DateTime, time.RFC1123Z, "2.1.2006 15:04:05", "January 2, 2006, 3:04:05 pm", "2006/01/02 15:04:05 GMT-07:00"} {
			texts = append(texts, want.Format(layout))
		}
		for _, text := range texts {
			got, err := p.date(&values{fieldExpires: text}, fieldExpires, time.Time{})
			require.NoError(t, err)
			require.Equal(t, want.UTC(), got, text)
		}
	})
}
