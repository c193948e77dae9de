package merge

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/run"
)

func TestCensusIsDueInProportionToChange(t *testing.T) {
	t.Parallel()
	sized := func(bytes int64) *run.Run { return &run.Run{Tables: []*run.Table{{Bytes: bytes}}} }
	for name, c := range map[string]struct{ added, removed int64 }{
		"small batches":             {200_000, 0},
		"large batches":             {100 * mib, 0},
		"batches that remove a few": {200_000, 2000},
		"tombstones of large items": {5000, 8 * mib},
		"tombstones of most items":  {5000, 600 * mib},
	} {
		const start = 1000 * mib
		var all, changed, unseen, reads int64 = start, 0, 0, 0
		for changed < start/2 {
			changed += c.added + c.removed
			unseen += c.added + c.removed
			if censusIsDue(run.Set{sized(all)}, run.Set{sized(all + c.added)}, c.removed) {
				unseen = 0
				reads++
			}
			all += c.added
			require.LessOrEqual(t, unseen, all/censusParts, name)
		}
		require.LessOrEqual(t, reads, int64(censusParts+1), name)
	}
}
