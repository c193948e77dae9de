package deadletter_test

import (
	"errors"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/protocol/deadletter"
)

// TestPayloadSurvives lets an outage begin or end at every publish, with a broker whose errors all look alike.
func TestPayloadSurvives(t *testing.T) {
	errRejected := errors.New("rejected")
	for _, size := range []int{0, 1, 1000, 1001, 4999} {
		payload := make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{}).Read(payload)
		for change := range 20 {
			for _, downFirst := range []bool{false, true} {
				joined, calls, whole := make([]byte, size), 0, false
				err := deadletter.New("id", "orders", errRejected, payload).Publish(func(l deadletter.Letter) error {
					if calls++; (calls <= change) == downFirst || len(l.Payload) > 1000 {
						return errRejected
					}
					offset, _ := strconv.Atoi(l.Headers[deadletter.HeaderOffset])
					copy(joined[offset:], l.Payload)
					whole = !l.Bare && len(l.Payload) == size
					return nil
				}, func(error) bool { return true })
				if downFirst && change == 0 {
					require.NoError(t, err, "there is no outage")
				}
				if err == nil {
					require.Equal(t, payload, joined)
					require.Equal(t, size <= 1000, whole)
				}
			}
		}
	}
}
