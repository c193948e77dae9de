//go:build linux

package manual_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// preparedCallers follows the table of "Merge two stores" for the callers that would otherwise run
// again or be rejected as a whole.
const preparedCallers = `
idemctl run --key watched1 --on-change rerun --mark-done --force -- ./effect watched
echo listed | idemctl each --scope folder1 --keep-listed --accept-command --on-change accept -- ./effect
echo periodic | idemctl each --scope dump1 --once-per month --accept-command --on-change accept -- ./effect
echo 1 | idemctl import - --scope feed --format list --retention 30d --on-conflict replace`

// testMergeIntoAnotherStore merges the lived-in store twice into one with another secret. The
// procedure "merge" has the opposite direction.
func testMergeIntoAnotherStore(t *testing.T, root, bin string) {
	t.Parallel()
	merge := blockWith(t, shellBlocks(t, root, "docs/backup.md"), "idemctl export --db old.db")
	s := newLivedStore(t, bin)
	postEntry := func(g *idem.Guard, _ *idem.BoltStore) {
		_, err := idem.Do(t.Context(), g, idem.Key{Scope: "feed", ID: "1"}, "title", func(context.Context, *idem.Attempt) (struct{}, error) {
			s.effectIf(true, "entry", "1")
			return struct{}{}, nil
		}, idem.WithRerunOnChange())
		require.NoError(t, err)
	}
	s.work("1", true)
	s.work("1", false) // finishes the operation with steps
	s.serve(postEntry)

	s.shell("1", "mv idem.db old.db && idemctl run --db main.db --key other -- true")
	s.shell("1", merge+"\n"+merge+"\nmv main.db idem.db"+preparedCallers)
	s.merged = true
	s.work("1", false)
	s.serve(postEntry)

	want := []string{"entry 1"}
	for _, effect := range livedEffects {
		want = append(want, effect+" 1")
	}
	require.ElementsMatch(t, want, s.allEffects())
}
