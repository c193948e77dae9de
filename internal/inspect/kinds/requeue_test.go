package kinds_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/inspect/kinds"
)

func TestPlan(t *testing.T) {
	t.Parallel()
	before, began, during, ended, future := time.Unix(1, 0), time.Unix(2, 0), time.Unix(3, 0), time.Unix(4, 0), time.Unix(5, 0)
	var plan kinds.RequeuePlan
	add := func(id string, number uint64, parkedAt *time.Time) {
		plan.Add(admin.OutboxEvent{ID: &id, Number: number, ParkedAt: parkedAt})
	}
	add("clock-set-back", 5, &future)
	add("meanwhile", 7, &during)
	add("paid", 3, &began)
	add("placed", 1, &before)
	add("shared", 2, &before)
	add("shared", 6, &before)
	add("unreadable", 4, nil)
	plan.Add(admin.OutboxEvent{Number: 8})
	require.Equal(t, []string{"placed", "shared", "paid", "unreadable", "clock-set-back"}, plan.IDs(began, ended))
}
