package guard_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestLabelFollowsTheWork(t *testing.T) {
	t.Parallel()
	const label = "a\n.jpg from https://ann:s3cret@host/path"
	g, key := memoryGuard(t), idem.Key{Scope: "upload", ID: "0239"}
	err := endWith(t, g, key, idem.Unknown(errors.New("timeout")), idem.WithLabel(label))
	require.ErrorContains(t, err, `"upload/0239" ("a\n.jpg from https://…@host/…") was interrupted`)

	outer := idem.Key{Scope: "album", ID: "1"}
	require.Error(t, endWith(t, g, outer, fmt.Errorf("upload: %w", err), idem.WithKeepFailure()))
	_, rec, err := g.Status(t.Context(), outer)
	require.NoError(t, err)
	require.Contains(t, rec.Error, `"upload/0239" was interrupted`, "another record must not store the label")

	var asked string
	require.NoError(t, endWith(t, g, key, nil, idem.WithRecovery(idem.Reconcile(func(_ context.Context, rec idem.Record) (idem.Verdict, error) {
		asked = rec.Label
		return idem.NotDone(), nil
	}))))
	require.Equal(t, label, asked)

	stored := func(opts ...idem.CallOption) string {
		require.NoError(t, endWith(t, g, key, nil, opts...))
		_, rec, err := g.Status(t.Context(), key)
		require.NoError(t, err)
		return rec.Label
	}
	require.Equal(t, label, stored(idem.WithLabel("a replay changes nothing")))
	require.Empty(t, stored(idem.WithForce()))
	require.Equal(t, strings.Repeat("日", idem.MaxLabelBytes/3), stored(idem.WithForce(), idem.WithLabel(strings.Repeat("日", 200))))

	_, err = idem.New(idem.NewMemoryStore(idem.MemoryConfig{}), idem.WithLabel("all"))
	require.ErrorIs(t, err, idem.ErrInvalidInput)
}
