package transfer

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestImportNeverShortensRetention(t *testing.T) {
	t.Parallel()
	require.Equal(t, time.Hour, extension(time.Hour-time.Second, idem.BoltInfo{}), "the source was behind")
	require.Equal(t, time.Hour, extension(0, idem.BoltInfo{Ahead: time.Hour}), "the destination is ahead")
	require.Zero(t, extension(time.Hour, idem.BoltInfo{Behind: time.Hour}), "both are behind")
	require.Zero(t, extension(-time.Hour, idem.BoltInfo{}), "the source was ahead")
}
