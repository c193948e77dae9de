package records

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestFileShowsItsCacheOnlyIfKnown(t *testing.T) {
	for misses, known := range map[int64]bool{0: false, 1: true} {
		info := idem.BoltInfo{ID: "any", Format: 3, CacheMisses: misses}
		text, err := json.Marshal(NewFileJSON(info, nil))
		require.NoError(t, err)
		require.Equal(t, known, strings.Contains(string(text), `"cache_misses"`))
		require.Equal(t, known, strings.Contains(fmt.Sprint(FileBlock(&info, "")), "hits: 0"))
	}
}

func TestFileJSONTimes(t *testing.T) {
	text, err := json.Marshal(NewFileJSON(idem.BoltInfo{Ahead: 2 * time.Second, GraceUntil: time.Unix(60, 0)}, nil))
	require.NoError(t, err)
	for _, field := range []string{`"ahead_ns":2000000000,`, `"grace_until":"1970-01-01T00:01:00Z"`} {
		require.Contains(t, string(text), field)
	}
}
