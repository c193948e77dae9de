package summary_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/summary"
)

func TestBadSignaturesCountSinceTheLastAcceptedRequest(t *testing.T) {
	t.Parallel()
	bad := idem.RouteCounts{Route: "/h", KeySource: "id", BadSignatures: 3}
	for name, tt := range map[string]struct {
		later idem.RouteCounts
		want  uint64
	}{
		"still rejected":       {bad, 6},
		"accepted":             {idem.RouteCounts{Route: "/h", KeySource: "id", KeyFound: true}, 0},
		"accepted without key": {idem.RouteCounts{Route: "/h", KeySource: "id"}, 0},
		"accepted, then not":   {idem.RouteCounts{Route: "/h", KeySource: "id", KeyFound: true, BadSignatures: 1}, 1},
		"other key source":     {idem.RouteCounts{Route: "/h", KeySource: "uid", KeyFound: true}, 0},
		"other route":          {idem.RouteCounts{Route: "/other", KeySource: "id", KeyFound: true}, 3},
	} {
		now := time.Date(2030, 1, 2, 12, 0, 0, 0, time.UTC)
		history := []idem.HourCounts{
			{Hour: now.Add(-2 * time.Hour), Routes: []idem.RouteCounts{bad}},
			{Hour: now.Add(-time.Hour), Routes: []idem.RouteCounts{tt.later}},
		}
		require.Equal(t, tt.want, summary.CallsByRoute(history, summary.LastFortnight(now))[0].BadSignatures, name)
	}
}
