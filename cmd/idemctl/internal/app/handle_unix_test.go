//go:build unix

package app

import (
	"io"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// withOneRecord returns an App whose store is a closed file, and the key of its record.
func withOneRecord(t *testing.T) (*App, idem.Key) {
	t.Helper()
	a := &App{Err: io.Discard, Flags: GlobalFlags{DB: filepath.Join(needs.SocketDir(t), "idem.db"), LockTimeout: time.Second}}
	t.Cleanup(a.Close)
	key := idem.Key{Scope: "charge", ID: "1"}
	require.NoError(t, a.Use(t.Context(), Write|Create, func(s Store) error {
		now := s.Now()
		_, err := s.Create(t.Context(), idem.Record{Key: key, State: idem.Completed, CreatedAt: now, UpdatedAt: now, ExpiresAt: now.Add(time.Hour)})
		return err
	}))
	return a, key
}

func TestHandleFollowsAServiceThatStartsAndStops(t *testing.T) {
	t.Parallel()
	accesses := map[string]Access{"read": Read, "write": Write, "transient": Write | Transient, "shared": Write | Shared, "preview": Read | Shared}
	reads := map[string]func(*testing.T, *Handle, idem.Key) error{
		"Get": func(t *testing.T, h *Handle, key idem.Key) error { _, err := h.Get(t.Context(), key); return err },
		"Read": func(t *testing.T, h *Handle, key idem.Key) error {
			return h.Read(t.Context(), func(s Store) error { _, err := s.Get(t.Context(), key); return err })
		},
		"Scan": func(t *testing.T, h *Handle, _ idem.Key) error {
			for _, err := range h.Scan(t.Context(), idem.Query{}) {
				return err
			}
			return idem.ErrNotFound
		},
	}
	for name, access := range accesses {
		for method, read := range reads {
			t.Run(name+"/"+method, func(t *testing.T) {
				t.Parallel()
				a, key := withOneRecord(t)
				h, err := a.Open(t.Context(), access)
				require.NoError(t, err)
				require.NoError(t, read(t, h, key), "before")
				service, err := idem.Open(h.Path, admin.Socket(admin.Config{}))
				require.NoError(t, err)
				err = read(t, h, key)
				require.NoError(t, service.Close())
				require.NoError(t, err, "during")
				require.NoError(t, read(t, h, key), "after")
			})
		}
	}
}

func TestHandleWaitsOnceForAFileWithoutSocket(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, _ := withOneRecord(t)
		holder, err := a.Hold(t.Context(), Write)
		require.NoError(t, err)
		defer func() { require.NoError(t, holder.Close()) }()
		for _, access := range []Access{Read | Locked, Read | Exclusive, Write, Write | Exclusive} {
			began := time.Now()
			require.ErrorIs(t, a.Use(t.Context(), access, func(Store) error { return nil }), idem.ErrLocked)
			require.Less(t, time.Since(began), 2*a.Flags.LockTimeout)
		}
	})
}

func TestOnlyCreateMakesAStore(t *testing.T) {
	t.Parallel()
	a := &App{Flags: GlobalFlags{DB: filepath.Join(t.TempDir(), "idem.db")}}
	for _, access := range []Access{Read, Read | Shared, Write, Write | Transient, Write | Shared, Write | Exclusive} {
		require.ErrorIs(t, a.Use(t.Context(), access, func(Store) error { return nil }), ErrNoStore)
		require.NoFileExists(t, a.Flags.DB)
	}
}
