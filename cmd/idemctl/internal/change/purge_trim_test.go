//go:build !windows

package change

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/resolve"
	"github.com/idembolt/idem/internal/result"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// withLargeResult returns an app whose store has an expired record, written on the fake clock, or
// else a live one. Its chunks fill 80 MiB and have not expired.
func withLargeResult(t *testing.T, expired bool) *app.App {
	t.Helper()
	const century = 100 * 365 * 24 * time.Hour
	a, _ := newTestApp(t, 0)
	a.Flags.DB += "2"
	synctest.Test(t, func(t *testing.T) {
		s, err := idem.OpenBoltStore(t.Context(), a.Flags.DB, idem.Internal.Visitor(idem.BoltConfig{Grace: -1}))
		require.NoError(t, err)
		rec := testRecord(s, "large")
		if !expired {
			rec.ExpiresAt = rec.ExpiresAt.Add(century)
		}
		rec, err = s.Create(t.Context(), rec)
		require.NoError(t, err)
		w := result.NewChunkWriter(s, result.Chunks{Kind: kind.RunChunk, Key: rec.Key, Version: rec.Version}, 1<<30, century)
		for range 80 {
			w.Add(make([]byte, 1<<20))
		}
		w.Finish()
		require.NoError(t, w.Err())
		require.NoError(t, s.Close())
	})
	return a
}

func TestPurgeTrimsAMostlyFreeFile(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct{ expired, alreadyFree, dryRun bool }{
		"chunks outlast their expired record": {expired: true},
		"nothing has expired":                 {expired: true, alreadyFree: true},
		"condition":                           {},
		"nothing matches":                     {alreadyFree: true},
		"dry run":                             {expired: true, alreadyFree: true, dryRun: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, a := t.Context(), withLargeResult(t, tc.expired && !tc.alreadyFree)
			size := func() int64 {
				info, err := os.Stat(a.Flags.DB)
				require.NoError(t, err)
				return info.Size()
			}
			if tc.alreadyFree {
				require.NoError(t, a.Use(ctx, app.Write, func(s app.Store) error {
					rec, err := s.Get(ctx, idem.Key{Scope: "charge", ID: "large"})
					require.NoError(t, err)
					return s.Delete(ctx, rec.Key, rec.Version)
				}))
				require.NoError(t, resolve.Sweep(ctx, a.Turns, nil))
			}
			before := size()
			require.Greater(t, before, int64(80<<20))

			c := newTestPurge(a)
			if tc.expired {
				c = &purgeCommand{selection: selection{App: a, yes: true, dryRun: tc.dryRun}, expired: true}
			}
			var said strings.Builder
			a.Err = &said
			require.NoError(t, c.run(ctx, nil))
			require.NotContains(t, said.String(), "shrinks only")
			if tc.dryRun {
				require.Equal(t, before, size())
				require.NotContains(t, said.String(), "shrank")
			} else {
				require.Less(t, size(), before/4)
				require.Contains(t, said.String(), "The file shrank from "+human.Bytes(before)+" to "+human.Bytes(size())+".")
			}
		})
	}
}

// Deleted records keep their pages until their runs are merged.
func TestPurgeShrinksAFileOfRuns(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	for name, served := range map[string]bool{"file": false, "socket": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, said := newTestApp(t, 0)
			ids := make([]string, 20_000)
			for i := range ids {
				ids[i] = fmt.Sprintf("%05d", i)
			}
			require.NoError(t, app.Bulk[string, idem.Record]{
				Key: func(id *string) idem.Key { return idem.Key{Scope: "charge", ID: *id} },
				Apply: func(s idem.Store, id *string) (idem.Record, error) {
					return s.Create(t.Context(), idem.Record{
						Key: idem.Key{Scope: "charge", ID: *id}, State: idem.Completed, Value: make([]byte, 4000), ExpiresAt: time.Now().Add(time.Hour),
					})
				},
				Done: func(*string, idem.Record) {},
			}.Run(t.Context(), a, ids))
			if served {
				g, err := idem.Open(a.Flags.DB, admin.Socket(admin.Config{}))
				require.NoError(t, err)
				t.Cleanup(func() { require.NoError(t, g.Close()) })
			}
			require.NoError(t, newTestPurge(a).run(t.Context(), nil))
			info, err := os.Stat(a.Flags.DB)
			require.NoError(t, err)
			require.Less(t, info.Size(), int64(20<<20))
			require.Contains(t, said.String(), "The file shrank from ")
			require.NotContains(t, said.String(), "shrinks only")
		})
	}
}
