//go:build unix

package admin_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/migrate"
	"github.com/idembolt/idem/tiered"
)

// unsafeServer stands for a server store with a setting that loses records.
type unsafeServer struct {
	*idem.MemoryStore
	secret []byte
}

func (s unsafeServer) Secret() []byte                  { return s.secret }
func (unsafeServer) Warnings(context.Context) []string { return []string{"fsync is off"} }

// readableFile opens a store that warns about its mode.
func readableFile(t *testing.T, secret []byte) *idem.BoltStore {
	t.Helper()
	path := filepath.Join(needs.SocketDir(t), "idem.db")
	file, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{Secret: secret})
	require.NoError(t, err)
	require.NoError(t, errors.Join(file.Close(), os.Chmod(path, 0o644)))
	file, err = idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, file.Close()) })
	return file
}

func cached(t *testing.T, back idem.Store) idem.Store {
	t.Helper()
	s, err := tiered.New(idem.NewMemoryStore(idem.MemoryConfig{}), back, tiered.Config{})
	require.NoError(t, err)
	return s
}

func moving(t *testing.T, from, to idem.Store, phase migrate.Phase) idem.Store {
	t.Helper()
	s, err := migrate.Move(t.Context(), from, to)
	require.NoError(t, err)
	if phase >= migrate.Moving {
		require.NoError(t, s.Switch(t.Context()))
	}
	if phase == migrate.Moved {
		require.NoError(t, s.Copy(t.Context(), nil))
	}
	return s
}

// TestWrappedStores tries every capability behind every wrapper, through the socket.
func TestWrappedStores(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	type store = idem.Store
	const always, ofFile = "file-warning outbox ", "history check compact "
	for name, tt := range map[string]struct {
		wrap func(t *testing.T, file, server store) store
		want string
	}{
		"direct":         {func(_ *testing.T, f, _ store) store { return f }, ofFile + "info snapshot discard versions"},
		"tiered":         {func(t *testing.T, f, _ store) store { return cached(t, f) }, ofFile + "info snapshot"},
		"before":         {func(t *testing.T, f, s store) store { return moving(t, f, s, migrate.Before) }, ofFile + "server-warning"},
		"moving":         {func(t *testing.T, f, s store) store { return moving(t, f, s, migrate.Moving) }, "server-warning"},
		"moved":          {func(t *testing.T, f, s store) store { return moving(t, f, s, migrate.Moved) }, "server-warning"},
		"from tiered":    {func(t *testing.T, f, s store) store { return moving(t, cached(t, s), f, migrate.Before) }, "server-warning"},
		"tiered migrate": {func(t *testing.T, f, s store) store { return cached(t, moving(t, f, s, migrate.Before)) }, ofFile + "server-warning"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, file := t.Context(), readableFile(t, nil)
			direct, err := idem.New(file)
			require.NoError(t, err)
			defer func() { require.NoError(t, direct.Close()) }()
			g, err := idem.Start(tt.wrap(t, file, unsafeServer{idem.NewMemoryStore(idem.MemoryConfig{}), file.Secret()}), admin.Socket(admin.Config{}))
			require.NoError(t, err)
			defer func() { require.NoError(t, g.Close()) }()
			c, err := admin.Dial(ctx, file.Path())
			require.NoError(t, err)
			defer func() { require.NoError(t, c.Close()) }()
			parkEvents(t, direct, "orders", "1")

			var got []string
			has := func(capability string, ok bool) {
				if ok {
					got = append(got, capability)
				}
			}
			supported := func(_ any, err error) bool {
				if err != nil {
					require.ErrorIs(t, err, errors.ErrUnsupported)
				}
				return err == nil
			}
			info, err := c.Info(ctx)
			require.NoError(t, err)
			has("info", info.Path == file.Path())
			has("file-warning", strings.Count(strings.Join(info.Warnings, "\n"), "0644") == 1)
			has("server-warning", strings.Count(strings.Join(info.Warnings, "\n"), "fsync is off") == 1)
			for _, warning := range info.Warnings {
				want := "wide-mode"
				if warning == "fsync is off" {
					want = "server"
				}
				require.Equal(t, want, info.Codes[warning], warning)
			}
			stats, err := c.OutboxStats(ctx)
			require.NoError(t, err)
			has("outbox", len(stats) == 1 && stats[0].Parked == 1 && c.RetryEvent(ctx, "orders", "1") == nil)
			has("history", supported(c.History(ctx)))
			has("check", supported(c.Check(ctx)))
			has("compact", supported(c.Compact(ctx, nil)))
			snapshot, err := c.Snapshot(ctx)
			has("snapshot", supported(nil, err) && snapshot.Close() == nil)
			// Writes never bypass a wrapper.
			has("discard", errors.Is(c.Discard(ctx, idem.Key{Scope: "charge", ID: "1"}), idem.ErrNotFound))
			has("versions", supported(nil, c.SkipVersions(ctx, 1000)))
			require.ElementsMatch(t, strings.Fields(always+tt.want), got)
		})
	}
}

func TestOutboxesOfBothStores(t *testing.T) {
	t.Parallel()
	from := readableFile(t, nil)
	to := readableFile(t, from.Secret())
	direct, err := idem.New(to)
	require.NoError(t, err)
	parkEvents(t, direct, "orders", "1")
	require.NoError(t, direct.Close())
	_, err = migrate.Move(t.Context(), cached(t, to), from)
	require.ErrorContains(t, err, "orders", "a wrapper must not hide rows that cannot move")

	o, ok := admin.Internal.OutboxesOf(moving(t, from, to, migrate.Before))
	require.True(t, ok)
	stats, err := o.OutboxStats(t.Context())
	require.NoError(t, err)
	require.Len(t, stats, 1)
	require.EqualValues(t, 1, stats[0].Parked)
	require.NoError(t, o.DropEvent(t.Context(), "orders", "1"))

	require.NoError(t, to.Close())
	_, err = o.OutboxStats(t.Context())
	require.NoError(t, err, "only the authoritative store is needed")
}
