package ui_test

import (
	"fmt"
	"net/http"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/admin/ui"
	"github.com/idembolt/idem/internal/platform/proc"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestSurvivorKeepsItsKey tries every way to free the key of a command that has left a process running.
func TestSurvivorKeepsItsKey(t *testing.T) {
	needs.Programs(t, "sleep")
	t.Parallel()
	for _, way := range []string{"release", "remove", "remove one"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			s, id := newSite(t, ui.Config{AllowWrites: true}), t.TempDir() // unique on the machine
			s.item(t, id, "interrupted", "killed", nil)
			s.item(t, "dead", "interrupted", "killed", nil)
			worker, mark := exec.CommandContext(t.Context(), "sleep", "600"), proc.Mark("", key(id).String())
			worker.Env = []string{mark}
			require.NoError(t, worker.Start())
			t.Cleanup(func() { _ = worker.Wait() })
			require.Eventually(t, func() bool { return proc.Marked(mark) != nil }, time.Minute, time.Millisecond)

			var page string
			switch way {
			case "release":
				page = s.post(t, "bulk-apply", fields(s.previewResolution(t, "state=interrupted", "retry")))
				require.Contains(t, page, "Resolved 1 record<")
			case "remove":
				page = s.page(t, "bulk?do=remove&all=yes&state=interrupted")
				require.Equal(t, []string{"order/dead"}, listed(t, page))
				require.Contains(t, s.post(t, "bulk-apply", fields(page)), "Removed 1 record<")
			default:
				var status int
				status, page = s.send(t, http.MethodPost, "remove", fields(s.page(t, "remove?key="+key(id).String())))
				require.Equal(t, http.StatusConflict, status)
			}
			require.Contains(t, page, fmt.Sprintf("process %d ", worker.Process.Pid))
			require.Contains(t, s.stored(t), id)
		})
	}
}
