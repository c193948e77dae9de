package guard_test

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestInvalidScopeNamesAnEncodingThatWorks(t *testing.T) {
	t.Parallel()
	g := memoryGuard(t)
	long := strings.Repeat("a", idem.MaxScopeBytes)
	for _, account := range []string{"ann+x@example.com", "ann x@example.com", "auth0|17", "zoë", long + "1", long + "2"} {
		_, err := idem.Do(t.Context(), g, idem.Key{Scope: "orders:" + account, ID: "1"}, nil, returns(1, nil))
		require.ErrorIs(t, err, idem.ErrInvalidKey)
		require.ErrorContains(t, err, "SHA-256 in hexadecimal")
		require.NotContains(t, err.Error(), account, "errors are logged")

		key := idem.Key{Scope: fmt.Sprintf("orders:%x", sha256.Sum256([]byte(account))), ID: "1"}
		res, err := idem.Do(t.Context(), g, key, nil, returns(1, nil))
		require.NoError(t, err)
		require.False(t, res.Replayed, "%s got the result of another account", account)
	}
}
