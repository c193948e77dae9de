package tests

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/convention/expiry"
)

// A tool has filled its store with more keys than a process counts the replays of.
func TestDoctorsAdviceFreesAFullStore(t *testing.T) {
	const keys = 4200
	for name, c := range map[string]struct {
		limit  idem.BoltConfig
		served bool
	}{
		"a file at MaxRecords":    {idem.BoltConfig{MaxRecords: keys}, false},
		"a service at MaxRecords": {idem.BoltConfig{MaxRecords: keys}, true},
		"a file at MaxBytes":      {idem.BoltConfig{MaxBytes: 2 << 20}, false},
		"a service at MaxBytes":   {idem.BoltConfig{MaxBytes: 2 << 20}, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			s.oldReadings(keys)
			open := func() (*idem.Guard, error) {
				return idem.OpenShared(filepath.Join(s.dir, "idem.db"), idem.WithBolt(c.limit))
			}
			if c.served {
				open = func() (*idem.Guard, error) {
					return idem.Open(filepath.Join(s.dir, "idem.db"), idem.WithBolt(c.limit), admin.Socket(admin.Config{}))
				}
			}
			g, err := open()
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, g.Close()) })
			send := func() error {
				_, err := idem.Do(t.Context(), g, idem.Key{Scope: "reading", ID: "new"}, nil,
					func(context.Context, *idem.Attempt) (string, error) { return "sent", nil })
				return err
			}
			require.ErrorIs(t, send(), idem.ErrFull)
			if !c.served { // closing saves the count of the failure
				require.NoError(t, g.Close())
				g, err = open()
				require.NoError(t, err)
			}

			_, advice, _ := s.run("doctor")
			require.NotContains(t, advice, "purge --expired", "nothing has expired")
			_, said := s.paste(advice, "purge --older-than 30d", "--yes")
			require.Contains(t, said, "Kept 4,200 keys whose last use is unknown")
			require.Contains(t, said, "add --assume-unused")
			require.NotContains(t, said, "name it")
			_, said = s.paste(advice, "purge --older-than 30d", "--yes", "--assume-unused")
			require.Contains(t, said, "Deleted 4,200 records")
			s.paste(advice, "compact")
			require.NoError(t, send())
		})
	}
}

// oldReadings stores keys that a tool wrote 60 days ago with its default retention.
func (s *shop) oldReadings(count int) {
	g, err := idem.Open(filepath.Join(s.dir, "idem.db"))
	require.NoError(s.t, err)
	then := idem.StoreNow(g.Store()).AddDate(0, 0, -60)
	errs := make([]error, count)
	var writers sync.WaitGroup
	for i := range count {
		writers.Go(func() {
			_, errs[i] = g.Store().Create(s.t.Context(), idem.Record{
				Key: idem.Key{Scope: "reading", ID: fmt.Sprint(i)}, Kind: "func", State: idem.Completed, Value: fmt.Appendf(nil, `"%0600d"`, i),
				CreatedAt: then, StartedAt: then, UpdatedAt: then, ExpiresAt: then.Add(expiry.Lifetime(expiry.JobRetention, true)),
			})
		})
	}
	writers.Wait()
	require.NoError(s.t, errors.Join(append(errs, g.Close())...))
}

func TestAssumeUnusedRequiresAnAge(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	for _, args := range [][]string{{"a/b"}, {"--expired"}, {"--scope", "a"}, {"--older-than", "7d", "--keep-keys"}} {
		code, _, errOut := s.run(append([]string{"purge", "--assume-unused", "--yes"}, args...)...)
		require.Equal(t, 2, code, errOut)
		require.Contains(t, errOut, "--assume-unused requires --older-than")
	}
}

func TestLsCountsTheStoreOfAService(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.oldReadings(3)
	g := s.serve()
	defer func() { require.NoError(t, g.Close()) }()
	_, _, footer := s.run("ls", "--id", "1")
	require.Contains(t, footer, "1 of 3 records in idem.db")
}
