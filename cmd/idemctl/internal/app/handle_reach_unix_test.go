//go:build unix

package app

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
)

func TestWaitingCallNoticesAService(t *testing.T) {
	t.Parallel()
	record := idem.Record{Key: idem.Key{Scope: "charge", ID: "2"}, State: idem.Completed, ExpiresAt: time.Now().Add(time.Hour)}
	record.CreatedAt, record.UpdatedAt = time.Now(), time.Now()
	calls := map[string]func(context.Context, *Handle) error{
		"opening": func(ctx context.Context, h *Handle) error {
			fresh := h.Patient(time.Hour)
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
					time.AfterFunc(2*serviceLook, func() {
						err := os.Rename(socket+".later", socket)
						if readOnly { // the call must keep its place until this service ends
							time.Sleep(2 * serviceLook)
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
				for Sleep(ctx, 100*time.Millisecond) {
					require.Error(t, h.Delete(ctx, key, 0))
				}
				require.NoError(t, holder.Close())
				require.Equal(t, tt.notes, strings.Count(said.String(), "waiting for "+h.Path), said.String())
			})
		})
	}
}
