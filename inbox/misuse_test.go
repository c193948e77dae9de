package inbox_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/inbox"
)

func TestFaultOfTheProgramIsAnOutage(t *testing.T) {
	t.Parallel()
	type hidden struct{ amount int }
	step := func(context.Context) (int, error) { return 0, nil }
	for name, c := range map[string]struct {
		input any
		steps []string
	}{
		"type":          {input: hidden{1}},
		"repeated step": {steps: []string{"a", "a"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g, err := idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
				require.NoError(t, err)
				defer func() { require.NoError(t, g.Close()) }()
				ctx, cancel := context.WithTimeout(t.Context(), 12*time.Hour)
				defer cancel()
				consumer, err := inbox.NewConsumer(ctx)
				require.NoError(t, err)
				verdict := consumer.Handle(inbox.Message{
					ID: "1", InPlace: true,
					Handle: func(ctx context.Context) error {
						_, err := idem.Do(ctx, g, idem.Key{Scope: "s", ID: "1"}, c.input, func(ctx context.Context, a *idem.Attempt) (_ int, err error) {
							for _, name := range c.steps {
								_, err = idem.Step(ctx, a, name, step)
							}
							return 0, err
						})
						return err
					},
					DeadLetter: func(_ context.Context, reason error) error {
						t.Errorf("the message became a dead letter: %v", reason)
						return nil
					},
				})
				require.NoError(t, consumer.Close())
				require.ErrorIs(t, verdict.Err, idem.ErrInvalidInput)
				require.True(t, verdict.Again)
				require.Zero(t, verdict.Failures)
			})
		})
	}
}
