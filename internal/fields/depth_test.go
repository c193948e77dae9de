package fields

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestJSONNamesItsDepthLimit(t *testing.T) {
	nested := func(n int) []byte { return []byte(strings.Repeat("[", n) + strings.Repeat("]", n)) }
	_, err := JSON(nested(10_000))
	require.NoError(t, err)
	_, err = JSON(nested(10_001))
	require.ErrorContains(t, err, "more than 10,000 levels")
	_, err = JSON([]byte("[["))
	require.EqualError(t, err, "the JSON is malformed")
}
