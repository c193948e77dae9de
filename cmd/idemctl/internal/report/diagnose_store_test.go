package report

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/naming"
	"github.com/idembolt/idem/internal/stores/capability"
)

func TestDiagnoseSizeLimitAdvisesNoDiskSpace(t *testing.T) {
	t.Parallel()
	all := found(t, func(s *statistics) {
		capability.Warn(&s.info, naming.CodeSizeLimit, "any wording")
		failed := idem.CallCounts{Events: map[idem.EventKind]uint64{idem.EventStoreError: 3}, Failures: map[string]uint64{"full": 3}}
		s.history = []idem.HourCounts{{Hour: s.info.Now.Truncate(time.Hour), CallCounts: failed, Scopes: map[string]idem.CallCounts{"shop": failed}}}
	})
	for _, id := range []string{"limit", "store-errors"} {
		require.Contains(t, all[id].Seen, "32-bit process", id)
		require.Contains(t, all[id].Fix, "64-bit", id)
		require.NotContains(t, all[id].Fix, "disk", id)
	}
}

// A guest that uses the folder alone is healthy, and notes change no exit code.
func TestDiagnoseSharedFolderIsANote(t *testing.T) {
	t.Parallel()
	note := found(t, func(s *statistics) { s.volume.shared = "virtiofs" })["shared-folder"]
	require.Equal(t, severityNote, note.Severity)
	require.Contains(t, note.Seen, "virtiofs")
}
