package admin_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/outbox"
)

func TestDropWaitingEvent(t *testing.T) {
	t.Parallel()
	for readOnly, want := range map[bool][2]error{false: {nil, outbox.ErrNotWaiting}, true: {idem.ErrReadOnly, idem.ErrReadOnly}} {
		g, client := newOutboxService(t, admin.Config{ReadOnly: readOnly})
		appendEvents(t, g, "mails", "e-1", "e-1")
		require.ErrorIs(t, client.DropWaitingEvent(t.Context(), "mails", "e-1", 2), want[0])
		require.ErrorIs(t, client.DropWaitingEvent(t.Context(), "mails", "e-1", 2), want[1])
		page, err := client.OutboxEvents(t.Context(), admin.OutboxQuery{Bucket: "mails"})
		require.NoError(t, err)
		require.EqualValues(t, 1, page.Events[0].Number)
		require.Equal(t, readOnly, len(page.Events) == 2)
	}
}
