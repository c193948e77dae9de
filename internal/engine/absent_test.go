package engine

import (
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/storage"
)

func TestKeyThatWasAbsentIsFoundInItsRun(t *testing.T) {
	t.Parallel()
	config := Config{SegmentBytes: 1 << 16, Hooks: Hooks{LogAfter: -1, Tap: withoutSyncs}}
	db, err := Open(t.Context(), filepath.Join(t.TempDir(), "idem.db"), config)
	require.NoError(t, err)
	defer func() { require.NoError(t, db.Close()) }()
	for n := range 20 {
		create := func() error {
			op := Op{Key: []byte(strconv.Itoa(n)), Value: testValue(100, 7), Expires: time.Now().Add(time.Hour), If: Absent()}
			_, _, err := db.Apply(t.Context(), op)
			return err
		}
		require.NoError(t, create())
		require.ErrorIs(t, create(), storage.ErrConflict)
		require.NoError(t, db.Flush(t.Context()))
		require.NotEmpty(t, db.w.Current().Runs)
		require.ErrorIs(t, create(), storage.ErrConflict)
	}
}
