package main

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/redis/rueidis"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/idemtest"
	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/migrate"
)

// stores opens new stores, which share their servers and nothing else.
type stores struct {
	pool   *pgxpool.Pool
	client rueidis.Client
	made   atomic.Int64
}

func startStores(t *testing.T) *stores {
	t.Helper()
	s := new(stores)
	postgresql, redis := startPair(t, "postgresql"), startPair(t, "redis")
	var err error
	s.pool, err = pgxpool.New(t.Context(), dbserver.PostgresAddress(postgresql.leader().dir))
	require.NoError(t, err)
	t.Cleanup(s.pool.Close)
	s.client, err = redisClient(redis.leader().dir)
	require.NoError(t, err)
	t.Cleanup(s.client.Close)
	// Nobody crashes here, and some hundred schemas are created.
	for _, sql := range []string{"ALTER SYSTEM SET fsync = off", "ALTER SYSTEM SET synchronous_commit = local", "SELECT pg_reload_conf()"} {
		_, err = s.pool.Exec(t.Context(), sql)
		require.NoError(t, err)
	}
	require.NoError(t, s.client.Do(t.Context(), s.client.B().ConfigSet().ParameterValue().ParameterValue("appendfsync", "no").Build()).Error())
	postgresql.follower().end()
	redis.follower().end()
	return s
}

var secret = []byte("0123456789abcdef0123456789abcdef")

// largestWrite is a store's timeout that allows for the largest value on a busy machine.
const largestWrite = time.Minute

func (s *stores) file(t *testing.T) idem.Store {
	store, err := idem.OpenBoltStore(t.Context(), filepath.Join(t.TempDir(), "idem.db"), idem.BoltConfig{Grace: -1, Secret: secret})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, store.Close()) })
	return store
}

func (s *stores) postgres(t *testing.T) idem.Store {
	schema := fmt.Sprint("test_", s.made.Add(1))
	require.NoError(t, idempg.Migrate(t.Context(), s.pool, schema))
	store, err := idempg.Open(t.Context(), s.pool, idempg.Config{Schema: schema, Secret: secret, Timeout: largestWrite})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, store.Close()) })
	return store
}

func (s *stores) redis(t *testing.T) idem.Store {
	config := idemredis.Config{Prefix: fmt.Sprint("test-", s.made.Add(1)), Secret: secret, Timeout: largestWrite, AcceptCrashLoss: true}
	store, err := idemredis.Open(t.Context(), s.client, config)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, store.Close()) })
	return store
}

// TestMovingStore certifies the store that a service has in each phase of a move.
func TestMovingStore(t *testing.T) {
	needs.Time(t)
	s := startStores(t)
	for _, way := range []struct {
		name     string
		from, to func(*testing.T) idem.Store
		redis    []migrate.Phase // in which Redis decides
	}{
		{"file to postgresql", s.file, s.postgres, nil},
		{"postgresql to redis", s.postgres, s.redis, []migrate.Phase{migrate.Moving, migrate.Moved}},
		{"redis to file", s.redis, s.file, []migrate.Phase{migrate.Before}},
	} {
		for _, phase := range []migrate.Phase{migrate.Before, migrate.Moving, migrate.Moved} {
			var options []idemtest.Option
			if slices.Contains(way.redis, phase) {
				options = append(options, idemtest.SelfExpiring())
			}
			t.Run(way.name+" "+phase.String(), func(t *testing.T) {
				idemtest.Exercise(t, func(t *testing.T) idem.Store {
					from := way.from(t)
					moving, err := migrate.Move(t.Context(), from, way.to(t))
					require.NoError(t, err)
					goOn(t, from, moving, phase)
					require.Equal(t, phase, moving.Phase())
					return moving
				}, options...)
			})
		}
	}
}

// goOn takes a move to the phase without what Switch and Copy wait for: there are some hundred stores, and in each it would be 15 seconds.
func goOn(t *testing.T, from idem.Store, moving *migrate.Store, phase migrate.Phase) {
	if phase == migrate.Before {
		return
	}
	note, err := from.Get(t.Context(), idem.Key{Scope: "idem.migrate", ID: "leaving"})
	require.NoError(t, err)
	note.Value = bytes.Replace(note.Value, []byte(migrate.Before.String()), []byte(phase.String()), 1)
	_, err = from.Swap(t.Context(), note.Version, note)
	require.NoError(t, err)
	require.NoError(t, moving.Switch(t.Context()))
	if phase == migrate.Moved {
		require.NoError(t, moving.Copy(t.Context(), nil))
	}
}
