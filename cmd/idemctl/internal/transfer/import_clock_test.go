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

func TestImportMovesTheFailureHistory(t *testing.T) {
	t.Parallel()
	at := time.Date(2026, 11, 30, 12, 0, 0, 0, time.UTC)
	history := func(d time.Duration) *idem.FailureHistory {
		return &idem.FailureHistory{Count: 2, Since: at.Add(d), LastAt: at.Add(d + time.Minute), RetryAt: at.Add(d + time.Hour)}
	}
	l, source := loader{longer: time.Hour}, history(0)
	waiting := idem.Record{Failures: source}
	l.moveTimes(&waiting)
	require.Equal(t, history(time.Hour), waiting.Failures)
	require.Equal(t, history(0), source, "the source is read more than once")

	healed := idem.Record{Failures: &idem.FailureHistory{Count: 1, Since: at, LastAt: at}}
	l.moveTimes(&healed)
	require.Zero(t, healed.Failures.RetryAt)
}
