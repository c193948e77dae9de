package job

import (
	"context"
	"io"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
	"github.com/idembolt/idem/internal/private"
)

func TestStopDuringTheClaimCountsNoFailure(t *testing.T) {
	t.Parallel()
	a := &app.App{Out: io.Discard, Err: io.Discard, Getenv: func(string) string { return "" }}
	a.Flags.DB, a.Flags.LockTimeout = filepath.Join(t.TempDir(), "idem.db"), time.Minute
	defer a.Close()
	r := &Call{App: a, Key: idem.Key{Scope: "run", ID: "k"}, Flags: Flags{Retention: time.Hour, Lease: time.Minute, giveUpAfter: 3}}
	g, err := r.Open(t.Context())
	require.NoError(t, err)
	var counts []int
	call := func(ctx context.Context, rules private.Rules) error {
		_, err := r.Attempt(ctx, g, ArgvInput([]string{"false"}), rules, func(context.Context, *idem.Attempt) (res runner.Result, err error) {
			res.ExitCode, res.StartedAt = 1, time.Now()
			res.FailedCalls, err = r.judge(res, nil)
			counts = append(counts, res.FailedCalls)
			return res, err
		})
		return err
	}
	require.ErrorAs(t, call(t.Context(), private.Rules{}), new(*CommandError))

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	stopOnceClaimed := func(ctx context.Context) error {
		rec, err := r.Store.Get(ctx, r.Key)
		if rec.State == idem.Processing {
			stop()
		}
		return err
	}
	require.ErrorIs(t, call(ctx, private.Rules{Admit: stopOnceClaimed}), context.Canceled)

	require.NotErrorIs(t, call(t.Context(), private.Rules{}), idem.ErrFailed)
	require.Equal(t, []int{1, 2}, counts, "the stopped call neither adds to the count nor resets it")
}
