package each

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestSortedListReturnsEveryItem(t *testing.T) {
	t.Parallel()
	padding := strings.Repeat("\xff", runBytes/100)
	for _, length := range []int{0, 1, 99, 100, 101, 350} {
		random := rand.New(rand.NewPCG(1, uint64(length)))
		sorted := sortedList{compare: byKey}
		var want []item
		for n := range length {
			it := item{number: int64(n + 1), id: fmt.Sprint(random.IntN(length)), text: padding}
			if n%2 == 0 {
				it.values, it.columns = []string{"", it.id}, idem.Parts{{Name: "cell", Data: []byte(it.id)}, {Name: "empty", Data: []byte{}}}
				it.keyParts, it.failedAt = []string{"cell"}, int64(n)
			}
			want = append(want, it)
			require.NoError(t, sorted.add(it))
		}
		require.Len(t, sorted.runs, length/100)
		slices.SortFunc(want, byKey)
		for it, err := range sorted.all() {
			require.NoError(t, err)
			require.Equal(t, want[0], it)
			want = want[1:]
		}
		require.Empty(t, want)
		sorted.close()
	}
}

func TestSortedListReportsATruncatedFile(t *testing.T) {
	t.Parallel()
	sorted := sortedList{compare: byKey}
	defer sorted.close()
	require.NoError(t, sorted.add(item{id: "a", text: strings.Repeat("a", runBytes)}))
	require.NoError(t, sorted.file.Truncate(100))
	var errs []error
	for _, err := range sorted.all() {
		errs = append(errs, err)
	}
	require.Len(t, errs, 1)
	require.ErrorContains(t, errs[0], "temporary file")
}
