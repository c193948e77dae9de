package note_test

import (
	"fmt"
	"os"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/convention/note"
)

func TestReleasedNotes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		signed := fmt.Sprintf("paid; twice (uid %d, at 2000-01-01T00:00:00Z)", os.Getuid())
		for _, c := range []struct {
			written, released, reason string
			status                    int
		}{
			{note.Imported(0), "imported", "", 0},
			{note.Imported(402), "imported with HTTP status 402", "", 402},
			{note.Resolved("paid; twice"), "resolved: " + signed, signed, 0},
			{note.Reconciled, "reconciled", "", 0},
			{note.MarkedDone, "marked as done without running", "", 0},
		} {
			require.Equal(t, c.released, c.written)
			reason, resolved := note.Reason(c.released)
			require.Equal(t, c.reason, reason)
			require.Equal(t, c.reason != "", resolved)

			marked := note.MarkRespelled(c.released)
			require.Equal(t, c.released+"; copied to a respelled key", marked)
			require.Equal(t, c.released, note.UnmarkRespelled(marked))
			require.Equal(t, []int{c.status, c.status}, []int{note.Status(c.released), note.Status(marked)})
		}
		require.Equal(t, "copied to a respelled key", note.MarkRespelled(""))
	})
}

func TestUnsigned(t *testing.T) {
	for _, reason := range []string{"", "paid", "paid (uid 7, at noon)", "paid (uid ann)"} {
		require.Equal(t, reason, note.Unsigned(reason))
		require.Equal(t, reason, note.Unsigned(note.Signed(reason)))
	}
	require.Equal(t, "paid", note.Unsigned("paid (uid -1, at 2000-01-01T00:00:00Z)"), "on Windows")
}
