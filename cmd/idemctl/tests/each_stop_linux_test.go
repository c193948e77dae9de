package tests

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// heldClaim delays the first claim of an item, and fails the first try to withdraw it.
type heldClaim struct {
	*idem.BoltStore
	arrived, resume   chan struct{}
	fault             error
	claimed, rejected atomic.Bool
}

func (s *heldClaim) Unwrap() []idem.Store { return []idem.Store{s.BoltStore} }

func (s *heldClaim) Create(ctx context.Context, rec idem.Record) (idem.Record, error) {
	if rec.Key.Scope == "s" && !s.claimed.Swap(true) {
		close(s.arrived)
		select {
		case <-s.resume:
		case <-ctx.Done():
		}
	}
	return s.BoltStore.Create(ctx, rec)
}

func (s *heldClaim) Delete(ctx context.Context, key idem.Key, version uint64) error {
	if key.Scope == "s" && !s.rejected.Swap(true) {
		return s.fault
	}
	return s.BoltStore.Delete(ctx, key, version)
}

func TestEachStoppedDuringAClaim(t *testing.T) {
	t.Parallel()
	for fault, stranded := range map[error]bool{idem.ErrUnavailable: false, idem.ErrFull: true} {
		t.Run(fault.Error(), func(t *testing.T) {
			s := newShop(t)
			store := &heldClaim{arrived: make(chan struct{}), resume: make(chan struct{}), fault: fault}
			s.serveWrapped(t, func(file *idem.BoltStore) idem.Store {
				store.BoltStore = file
				return store
			})

			list, args := s.eachOf(1, "echo $1 >>log")
			c := s.startProgram("sh", append([]string{"-c", `exec idemctl "$@" 2>said`, "sh"}, args...)...)
			<-store.arrived
			require.NoError(t, c.Process.Signal(syscall.SIGTERM))
			require.Eventually(t, func() bool { return slices.Contains(s.lines("said"), "Ctrl-C") }, time.Minute, 10*time.Millisecond)
			close(store.resume)
			code, _ := c.end(t)
			said := strings.Join(s.lines("said"), " ")
			require.Equal(t, 143, code, said)
			require.Empty(t, s.lines("log"))
			require.Equal(t, stranded, strings.Contains(said, "nothing ran for s/1"), said)

			if stranded {
				require.Contains(t, said, "idemctl resolve s/1 --retry --reason 'never started'")
				code, _, said = s.run("resolve", "s/1", "--retry", "--reason", "never started")
				require.Zero(t, code, said)
			}
			code, _, said = s.run(args...)
			require.Zero(t, code, said)
			require.Equal(t, list, s.lines("log"))
		})
	}
}
