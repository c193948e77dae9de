//go:build unix

package app

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/core/retry"
)

func TestWaitingCallNoticesAService(t *testing.T) {
	t.Parallel()
	record := idem.Record{Key: idem.Key{Scope: "charge", ID: "2"}, State: idem.Completed, ExpiresAt: time.Now().Add(time.Hour)}
	record.CreatedAt, record.UpdatedAt = time.Now(), time.Now()
	calls := map[string]func(context.Context, *Handle) error{
		"opening": func(ctx context.Context, h *Handle) error {
			fresh := h.WithLockTimeout(time.Hour)
			defer fresh.Close()
			_, err := fresh.Create(ctx, record)
			return err
		},
		"record": func(ctx context.Context, h *Handle) error {
			_, err := h.ForGuard().Create(ctx, record)
			return err
		},
		"scan": func(ctx context.Context, h *Handle) error {
			for _, err := range h.Scan(ctx, idem.Query{}) {
				return err
			}
			return idem.ErrNotFound
		},
		"bulk": func(ctx context.Context, h *Handle) error {
			return creating(ctx, new(int)).Run(ctx, h, []idem.Record{record})
		},
	}
	// The calls wait together, because each wait takes real time: a socket cannot be part of a synctest bubble.
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	results := map[string]chan error{}
	for name, call := range calls {
		for _, access := range []Access{Write, Write | Transient, Write | Shared | Job} {
			for _, readOnly := range []bool{false, true} {
				a, _ := withOneRecord(t)
				a.Flags.LockTimeout = time.Hour
				h, err := a.Open(ctx, access)
				require.NoError(t, err)
				service, err := idem.Open(h.Path, admin.Socket(admin.Config{ReadOnly: readOnly}))
				require.NoError(t, err)
				t.Cleanup(func() { require.NoError(t, service.Close()) })
				socket, result := h.Path+admin.SocketSuffix, make(chan error, 1)
				require.NoError(t, os.Rename(socket, socket+".later"))
				results[fmt.Sprintf("%s, access %d, read-only %t", name, access, readOnly)] = result
				go func() {
					served := make(chan error)
					time.AfterFunc(2*serviceProbeInterval, func() {
						err := os.Rename(socket+".later", socket)
						if readOnly { // the call must keep its place until this service ends
							time.Sleep(2 * serviceProbeInterval)
							err = errors.Join(err, service.Close())
						}
						served <- err
					})
					result <- errors.Join(call(ctx, h), <-served)
				}()
			}
		}
	}
	for name, result := range results {
		assert.NoError(t, <-result, name)
	}
}

func TestOnlyAJobOutlastsAFullSocket(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		access  Access
		repeats bool
	}{
		"job":           {Write | Shared | Job, true},
		"other command": {Write | Shared, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, _ := withOneRecord(t)
			h, err := a.Open(t.Context(), tt.access)
			require.NoError(t, err)
			socket, err := net.ListenUnix("unix", &net.UnixAddr{Name: h.Path + admin.SocketSuffix})
			require.NoError(t, err)
			defer func() { require.NoError(t, socket.Close()) }()
			require.NoError(t, socket.SetDeadline(time.Now().Add(time.Minute)))

			err = h.untilServiceAnswers(t.Context(), func(context.Context) error {
				for range 3 { // a later connection shows that the earlier failures were noticed
					conn, err := socket.Accept()
					require.NoError(t, err)
					require.NoError(t, conn.Close())
				}
				return idem.ErrLocked
			})
			require.ErrorIs(t, err, idem.ErrLocked)
			require.Equal(t, tt.repeats, retry.IsDropped(err))
		})
	}
}

func TestReadsOfASharedFileWaitEquallyLong(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, key := withOneRecord(t)
		h, err := a.Open(t.Context(), Write|Shared|Job)
		require.NoError(t, err)
		holder, err := a.Hold(t.Context(), Write)
		require.NoError(t, err)
		rec, err := holder.Get(t.Context(), key)
		require.NoError(t, err)
		require.NoError(t, holder.Delete(t.Context(), key, rec.Version)) // an unchanged file is read without its lock
		for name, read := range map[string]func() error{
			"Get": func() error {
				_, err := h.Get(t.Context(), key)
				return err
			},
			"Scan": func() error {
				for _, err := range h.Scan(t.Context(), idem.Query{}) {
					return err
				}
				return nil
			},
		} {
			began := time.Now()
			assert.ErrorIs(t, read(), idem.ErrLocked, name)
			assert.Equal(t, 2*a.Flags.LockTimeout, time.Since(began).Round(time.Second), name)
		}
		require.NoError(t, holder.Close())
	})
}

func TestSignalledJobExplainsItsWaitOnce(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		lockTimeout, wait time.Duration
		signal, absent    bool
		notes             int
	}{
		"one long call":    {lockTimeout: time.Hour, wait: 4 * time.Second, signal: true, notes: 1},
		"many brief calls": {lockTimeout: time.Millisecond, wait: 10 * time.Second, signal: true, notes: 1},
		"absent store":     {wait: 10 * time.Second, signal: true, absent: true, notes: 1},
		"brief wait":       {lockTimeout: time.Hour, wait: 2500 * time.Millisecond, signal: true},
		"no signal":        {lockTimeout: time.Hour, wait: 10 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var said strings.Builder
				a, key := withOneRecord(t)
				a.Err, a.Flags.LockTimeout = &said, tt.lockTimeout
				signalled, signal := context.WithCancel(t.Context())
				defer signal()
				defer a.ExplainWaits(signalled)()
				h, err := a.Open(t.Context(), Write|Shared|Job)
				require.NoError(t, err)
				holder, err := a.Hold(t.Context(), Write)
				require.NoError(t, err)
				if tt.absent {
					require.NoError(t, os.Remove(h.Path))
				}
				if tt.signal {
					signal()
				}
				ctx, cancel := context.WithTimeout(t.Context(), tt.wait)
				defer cancel()
				for retry.Sleep(ctx, 100*time.Millisecond) {
					require.Error(t, h.Delete(ctx, key, 0))
				}
				require.NoError(t, holder.Close())
				require.Equal(t, tt.notes, strings.Count(said.String(), "waiting for "+h.Path), said.String())
			})
		})
	}
}
