package records

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNameSet(t *testing.T) {
	t.Parallel()
	const names = 50_000
	var even NameSet
	for i := range names {
		even.Add(strconv.Itoa(i - i%2))
	}
	for i := range names {
		require.Equal(t, i%2 == 0, even.Has(strconv.Itoa(i)), i)
	}
}
