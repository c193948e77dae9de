package engine

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/pagewalk"
)

func TestItemsThatNeverExpireShareOneCensusEntry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openScripted(t, Config{})
		for i := range 3 {
			require.NoError(t, s.create(strconv.Itoa(i), Op{Expires: expiry.Forever}))
			time.Sleep(time.Hour)
		}
		require.NoError(t, s.Flush(t.Context()))
		require.NoError(t, s.w.File.Read(func(root pagewalk.Bucket) error {
			census, err := format.ReadCensus(root, nil, time.Now())
			require.Len(t, census, 1)
			require.EqualValues(t, 3, census[expiry.Forever.UnixMicro()].Items)
			return err
		}))
		_, found := checkAll(t, s.DB)
		require.Empty(t, found)
	})
}

func TestLossOfItemsThatNeverExpireHasNoEnd(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := openScripted(t, Config{})
		require.NoError(t, s.Lose(t.Context(), format.LostRange{Until: expiry.Forever}))
		require.Contains(t, s.Reader().LossWarning(), "until an operator accepts the loss")
	})
}
