package idemredis

import (
	"context"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/rueidis"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

type standaloneClient struct{ rueidis.Client }

func (standaloneClient) Mode() rueidis.ClientMode { return rueidis.ClientModeStandalone }

func TestDeadlineDuringADialKeepsTheRefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, tries := &Store{client: standaloneClient{}, config: Config{Timeout: time.Second}}, 0
		_, err := s.within(t.Context(), func(ctx context.Context) error {
			tries++
			if tries == 1 {
				return rueidis.ErrNoSlot
			}
			<-ctx.Done()
			return &net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded}
		})
		require.ErrorIs(t, err, idem.ErrUnavailable)
		require.ErrorIs(t, err, rueidis.ErrNoSlot)
	})
}
