package job

import (
	"bytes"
	"context"
	"errors"
	"io"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runlog"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
	"github.com/idembolt/idem/internal/result"
)

// largeResult is that of a command that has printed n bytes.
func largeResult(t *testing.T, n int) runner.Result {
	t.Helper()
	large, err := runner.NewSpool()
	require.NoError(t, err)
	data := bytes.Repeat([]byte("0123456789"), n/10)
	require.NoError(t, large.Add(result.Stdout, data))
	return runner.Result{Large: large, Command: result.Command{
		StartedAt: time.Now(), Chunks: []result.Piece{{Stream: result.Stdout, Data: data[:1000]}},
	}}
}

// storing runs fn in the place of a command, with a store in a file of its own.
func storing(t *testing.T, fn func(ctx context.Context, r *Call, at *idem.Attempt) runner.Result) (*Call, runner.Result) {
	t.Helper()
	a := &app.App{Out: io.Discard, Err: io.Discard}
	a.Flags.DB, a.Flags.LockTimeout = filepath.Join(t.TempDir(), "idem.db"), time.Second
	r := &Call{App: a, Key: idem.Key{Scope: "run", ID: "k"}, Flags: Flags{Retention: time.Hour, Lease: time.Minute}}
	var err error
	r.Store, err = a.Open(t.Context(), app.Write|app.Create|app.Shared)
	require.NoError(t, err)
	g, err := idem.New(r.Store, idem.WithPolicy(r.Flags.policy()), idem.WithKind(runlog.Kind))
	require.NoError(t, err)
	var ran runner.Result
	_, err = idem.Do(t.Context(), g, r.Key, nil, func(ctx context.Context, at *idem.Attempt) (runner.Result, error) {
		ran = fn(ctx, r, at)
		return ran, nil
	})
	require.NoError(t, err)
	ran.Large.Close()
	return r, ran
}

// A file that somebody holds is waited for, but not for ever: then the beginning is kept.
func TestOutputIsLostWhereTheFileIsHeld(t *testing.T) {
	t.Parallel()
	for _, held := range []time.Duration{25 * time.Second, 35 * time.Second} {
		t.Run(held.String(), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var began time.Time
				_, res := storing(t, func(ctx context.Context, r *Call, at *idem.Attempt) runner.Result {
					holder, err := idem.OpenBoltStore(ctx, r.Store.Path, idem.Internal.Visitor(idem.BoltConfig{}))
					require.NoError(t, err)
					time.AfterFunc(held, func() { _ = holder.Close() })
					began = time.Now()
					res := largeResult(t, 1_000_000)
					r.keepOutput(ctx, context.Background(), at, &res)
					return res
				})
				if held < HeldTime {
					require.NoError(t, res.Lost)
					require.NotNil(t, res.Stored)
					require.Zero(t, res.NotKept)
					return
				}
				require.ErrorIs(t, res.Lost, idem.ErrLocked)
				require.Nil(t, res.Stored)
				require.EqualValues(t, 1000, res.OutputBytes())
				require.EqualValues(t, 999_000, res.NotKept)
				require.Less(t, time.Since(began), held+5*time.Second)
			})
		})
	}
}

// An attempt that has lost its key stores nothing more.
func TestOutputIsNotStoredWithoutTheKey(t *testing.T) {
	t.Parallel()
	gone := errors.New("gone")
	r, res := storing(t, func(ctx context.Context, r *Call, at *idem.Attempt) runner.Result {
		ctx, cancel := context.WithCancelCause(ctx)
		cancel(gone)
		res := largeResult(t, 1_000_000)
		r.keepOutput(ctx, context.Background(), at, &res)
		return res
	})
	require.ErrorIs(t, res.Lost, gone)
	for rec, err := range r.Store.Scan(t.Context(), idem.Query{Prefix: runlog.OutputKind}) {
		require.NoError(t, err)
		t.Errorf("%s was stored", rec.Key)
	}
}
