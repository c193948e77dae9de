package inbox_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/internal/testkit/brokertest"
)

func TestInnerOutcomes(t *testing.T) {
	t.Parallel()
	brokertest.InnerOutcomes(t, brokertest.Outers(t))
}

// The consumers for NATS, Kafka and Watermill acknowledge a message if its verdict has no error.
func TestWorkThatStoppedAtAStepIsNotAcknowledged(t *testing.T) {
	t.Parallel()
	for want, step := range map[error]func(context.Context, *idem.Attempt, int) error{
		idem.ErrValueNotKept: func(ctx context.Context, a *idem.Attempt, _ int) error {
			_, err := idem.Step(ctx, a, "charge", func(context.Context) ([]byte, error) { return make([]byte, idem.MaxStepBytes+1), nil })
			return err
		},
		idem.ErrUndecodable: func(ctx context.Context, a *idem.Attempt, delivery int) error {
			if delivery == 0 {
				_, _ = idem.Step(ctx, a, "charge", func(context.Context) (int, error) { return 1, nil })
				return errHandler
			}
			_, err := idem.Step(ctx, a, "charge", func(context.Context) (string, error) { return "", nil })
			return err
		},
	} {
		consume(t, func(t *testing.T, c *inbox.Consumer, _ context.CancelFunc) {
			g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}), idem.WithRecovery(idem.Rerun()))
			require.NoError(t, err)
			var verdict inbox.Verdict
			for delivery := range 2 {
				verdict = c.Handle(inbox.Message{Handle: func(ctx context.Context) error {
					_, err := idem.Do(ctx, g, idem.Key{Scope: "order", ID: "1"}, nil, func(ctx context.Context, a *idem.Attempt) (int, error) {
						return 0, step(ctx, a, delivery)
					})
					return err
				}})
				require.True(t, verdict.Again, want)
			}
			require.ErrorIs(t, verdict.Err, want)
		})
	}
}
