//go:build record

package tests

import (
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/testkit/stored"
)

// tests/upgrade/record runs these steps in the tree of a release.

var recordedStore = os.Getenv("RECORD_STORE")

func TestRecordStore(t *testing.T) {
	db := upgradeDatabase(t, recordedStore+".sqlite")
	_, err := db.ExecContext(t.Context(), "CREATE TABLE orders (id TEXT, effect TEXT)")
	require.NoError(t, err)
	stored.Create(t, recordedStore)
	upgradeCases(db).Write(t, stored.Open(t, recordedStore))
	if t.Failed() {
		os.Exit(1) // closing the guard would wait for the running attempt
	}
	require.NoError(t, syscall.Kill(os.Getpid(), syscall.SIGKILL))
}

// TestRecordDates moves the markers to the year 2200, so that they do not expire. SQLite reads the real clock.
func TestRecordDates(t *testing.T) {
	offset := time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC).Unix() - time.Now().Unix()
	_, err := upgradeDatabase(t, recordedStore+".sqlite").ExecContext(t.Context(), "UPDATE idem_markers SET expires_at = expires_at + ?", offset)
	require.NoError(t, err)
}

func TestRecordAnswers(t *testing.T) { replayMarkers(t, "", stored.Cases.Record) }
