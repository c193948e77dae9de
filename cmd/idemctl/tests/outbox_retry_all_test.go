//go:build unix

package tests

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/outbox"
)

// parkDescending parks n events whose ids descend, and returns the ids in commit order.
func parkDescending(t *testing.T, g *idem.Guard, n int) (ids []string) {
	t.Helper()
	store, err := g.BoltStore()
	require.NoError(t, err)
	o, err := outbox.New(store)
	require.NoError(t, err)
	var events []outbox.Event
	for i := range n {
		id := fmt.Sprintf("e-%04d", n-i)
		ids = append(ids, id)
		events = append(events, outbox.Event{ID: id, AggregateType: "order", AggregateID: id, Type: "placed"})
	}
	require.NoError(t, store.Update(t.Context(), func(tx *idem.Tx) error { return o.Append(tx, events...) }))
	require.NoError(t, park(t.Context(), store, []string{"no route"}))
	return ids
}

func (s *shop) eventIDs(flags ...string) []string {
	s.t.Helper()
	code, out, errOut := s.run(append([]string{"outbox", "ls", "--limit", "0", "-o", "name"}, flags...)...)
	require.Zero(s.t, code, errOut)
	return strings.Fields(out)
}

func TestRetryAllKeepsCommitOrder(t *testing.T) {
	t.Parallel()
	for _, access := range []string{"file", "service"} {
		t.Run(access, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			g := s.serve()
			defer func() { require.NoError(t, g.Close()) }()
			ids := parkDescending(t, g, 300) // more than the first page
			if access == "file" {
				require.NoError(t, g.Close())
			}
			for _, want := range []string{"Requeued 300 events", "No events are parked"} {
				code, _, errOut := s.run("outbox", "retry", "--all")
				require.Zero(t, code, errOut)
				require.Contains(t, errOut, want)
				require.Equal(t, ids, s.eventIDs())
			}
		})
	}
}

// TestRetryAllDisturbed intervenes before the service handles the second of three retries.
func TestRetryAllDisturbed(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		disturb         func(*idem.BoltStore) error // an error fails the request
		code            int
		waiting, parked []string
	}{
		"an event that is parked again stays parked": {
			disturb: func(s *idem.BoltStore) error { return park(t.Context(), s, []string{"again"}) },
			waiting: []string{"e-0002", "e-0001"}, parked: []string{"e-0003"},
		},
		"no event overtakes one whose retry failed": {
			disturb: func(*idem.BoltStore) error { return assert.AnError },
			code:    1, waiting: []string{"e-0003"}, parked: []string{"e-0001", "e-0002"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			g, err := idem.Open(filepath.Join(s.dir, "idem.db"))
			require.NoError(t, err)
			defer func() { require.NoError(t, g.Close()) }()
			store, err := g.BoltStore()
			require.NoError(t, err)
			parkDescending(t, g, 3)
			api := admin.New(g, admin.Config{})
			defer func() { require.NoError(t, api.Close()) }()
			var retries atomic.Int32
			service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/v1/outbox/retry" && retries.Add(1) == 2 {
					if err := tt.disturb(store); err != nil {
						http.Error(w, err.Error(), http.StatusInternalServerError)
						return
					}
				}
				api.ServeHTTP(w, r)
			}))
			defer service.Close()
			code, _, errOut := s.run("outbox", "retry", "--all", "--addr", service.URL)
			require.Equal(t, tt.code, code, errOut)
			require.Equal(t, tt.waiting, s.eventIDs())
			require.Equal(t, tt.parked, s.eventIDs("--parked"))
		})
	}
}
