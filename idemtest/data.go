package idemtest

import (
	"errors"
	"strings"
	"testing"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/fsm"
	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/table"
)

// dataChecks keep rows and states in the store.
func dataChecks() []check {
	return []check{
		{name: "rows and states do not expire", run: dataStays},
		{name: "added unique column covers the existing rows", overlaps: true, run: dataIsIndexed},
		{name: "early return to the initial state is no duplicate", run: dataReturnsEarly},
	}
}

func wantError(t *testing.T, call string, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("%s = %v, want %v", call, err, want)
	}
}

func (s *subject) names(t *testing.T, opts ...table.Option) *table.Table[string] {
	t.Helper()
	names, err := table.New[string](s.Store, "names", opts...)
	wantError(t, "table.New", err, nil)
	return names
}

// ticket returns a machine whose instance "a" is open, and has never been closed.
func (s *subject) ticket(t *testing.T) *fsm.Machine {
	t.Helper()
	tickets, err := fsm.New(s.Store, "tickets", fsm.Definition{
		Initial: "OPEN", Transitions: map[string][]string{"OPEN": {"CLOSED"}, "CLOSED": {"OPEN"}},
	})
	wantError(t, "fsm.New", err, nil)
	_, err = tickets.Start(t.Context(), "a")
	wantError(t, "Start", err, nil)
	return tickets
}

func dataStays(t *testing.T, s *subject) {
	names := s.names(t)
	row, err := names.Insert(t.Context(), "a", "Ada")
	wantError(t, "Insert", err, nil)
	_, err = names.Update(t.Context(), "a", row.Version, "Ann")
	wantError(t, "Update", err, nil)
	s.ticket(t)
	_, err = s.Expire(t.Context(), 10)
	wantError(t, "Expire", err, nil)

	kept := 0
	for rec, err := range s.Scan(t.Context(), idem.Query{}) {
		wantError(t, "Scan", err, nil)
		if rec.ExpiresAt.Equal(expiry.Forever) {
			kept++
		}
	}
	if kept != 2 {
		t.Errorf("Scan = %d records that expire at %s, want the row and the state", kept, expiry.Forever)
	}
}

func dataIsIndexed(t *testing.T, s *subject) {
	ctx := t.Context()
	earlier := s.names(t)
	for id, name := range map[string]string{"a": "Ada", "b1": "Bob", "b2": "BOB"} {
		_, err := earlier.Insert(ctx, id, name)
		wantError(t, "Insert without the column", err, nil)
	}
	together(4, func(int) {
		_, err := s.names(t, table.WithUnique("name", strings.ToLower)).Insert(ctx, "other", "ADA")
		if !errors.Is(err, table.ErrDuplicate) {
			t.Errorf("Insert of an older row's value = %v, want ErrDuplicate", err)
		}
	})

	names := s.names(t, table.WithUnique("name", strings.ToLower))
	if _, err := names.GetBy(ctx, "bob"); !errors.Is(err, table.ErrDuplicate) || !strings.Contains(err.Error(), `"b1" and "b2"`) {
		t.Errorf("GetBy of an old duplicate = %v, want ErrDuplicate with both rows", err)
	}
	row, err := names.Get(ctx, "b1")
	wantError(t, "Get", err, nil)
	wantError(t, "Delete", names.Delete(ctx, row.ID, row.Version), nil)
	if row, err := names.GetBy(ctx, "bob"); row.ID != "b2" {
		t.Errorf("GetBy = row %q, %v, want the remaining row b2", row.ID, err)
	}
}

func dataReturnsEarly(t *testing.T, s *subject) {
	tickets := s.ticket(t)
	_, err := tickets.Fire(t.Context(), "a", "OPEN", nil)
	wantError(t, "Fire of a reopening before its closing", err, fsm.ErrIllegal)
	for _, event := range []struct {
		to   string
		want fsm.Outcome
	}{{"CLOSED", fsm.Applied}, {"OPEN", fsm.Applied}, {"OPEN", fsm.Already}} {
		if res, err := tickets.Fire(t.Context(), "a", event.to, nil); res.Outcome != event.want {
			t.Errorf("Fire(%q) = %s, %v, want %s", event.to, res.Outcome, err, event.want)
		}
	}
}
