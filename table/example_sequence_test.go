package table_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/table"
)

type membership struct {
	Sequence int
	Status   string
}

// applyEvent stores an event unless the row has a newer one, and returns the current value.
func applyEvent(ctx context.Context, members *table.Table[membership], id string, event membership) (membership, error) {
	row, err := members.Insert(ctx, id, event)
	for err == nil && row.Value.Sequence < event.Sequence {
		row, err = members.Update(ctx, id, row.Version, event)
		if conflict, ok := errors.AsType[*table.ConflictError[membership]](err); ok {
			row, err = conflict.Row, nil // another event was faster, so compare again
		}
	}
	return row.Value, err
}

// A membership lapses and recovers, but the two events arrive in the opposite order. Only the
// sender knows the order, so the row keeps its sequence number, and only a newer event applies.
//
// A late or duplicate event changes nothing. Each event must therefore carry the whole status,
// rather than a difference. If the sender does not number its events, ask it for the current
// status instead.
func Example_sequence() {
	members, err := table.New[membership](idem.NewMemoryStore(idem.MemoryConfig{}), "members")
	if err != nil {
		fmt.Println(err)
		return
	}
	for _, event := range []membership{{1, "ACTIVE"}, {3, "ACTIVE"}, {2, "LAPSED"}, {4, "LAPSED"}} {
		current, err := applyEvent(context.Background(), members, "ada", event)
		if err != nil {
			fmt.Println(err)
			return
		}
		fmt.Println(current.Status, "as of event", current.Sequence)
	}

	// Output:
	// ACTIVE as of event 1
	// ACTIVE as of event 3
	// ACTIVE as of event 3
	// LAPSED as of event 4
}
