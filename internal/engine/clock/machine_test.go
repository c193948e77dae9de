package clock

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func FuzzDecodeMachine(f *testing.F) {
	now := FromMicros(1_800_000_000_000_000)
	for _, m := range []Machine{
		{},
		{clock: "b", synchronized: true},
		{clock: "b", synchronized: true, offsets: []time.Duration{time.Hour}},
		{clock: "boot:1", zero: now, slept: time.Hour, serving: true, recovered: now, offsets: []time.Duration{-time.Hour, 0}},
		{clock: "b", zero: now, skipped: []Span{{now, now.Add(time.Hour)}, {now.Add(2 * time.Hour), now.Add(3 * time.Hour)}}},
	} {
		require.Equal(f, m, DecodeMachine(m.Encode()))
		f.Add(m.Encode())
		f.Add(m.Encode()[:len(m.Encode())-len(m.clock)]) // cut short
	}
	f.Add([]byte(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		m := DecodeMachine(b)
		require.LessOrEqual(t, len(m.skipped), maxSkips)
		require.Equal(t, m, DecodeMachine(m.Encode()), "garbage is either nothing or a whole state")
	})
}
