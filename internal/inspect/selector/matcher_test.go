package selector

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestIDSelectsAHashedText(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("a", 300)
	hashed, line := idem.IDFor(long), idem.IDFor("7\r")
	ids := []string{"7", line, hashed, idem.IDFor(hashed), idem.IDFor(long + "b"), hashed + "@x", hashed + "@2026-11@UTC"}
	for query, want := range map[string][]string{
		long:       {hashed},
		long + "c": nil,
		hashed:     {hashed, hashed + "@2026-11@UTC"},
		"7":        {"7"},
		"7\r":      {"7", line},
	} {
		m := (&Selector{ID: query}).SparingAt(time.Time{}, 0)
		var got []string
		for _, id := range ids {
			if m.selectsKey(idem.Key{Scope: "s", ID: id}) {
				got = append(got, id)
				require.True(t, matchesID(m.Form().Get("id"), id), "the service omits %q for %q", id, query)
			}
		}
		require.Equal(t, want, got, "%q", query)
	}
}
