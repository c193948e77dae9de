package main

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/idembolt/idem/internal/testkit/dbserver"
)

// postgresStore is a PostgreSQL of its own on a unix socket, with its defaults.
type postgresStore struct {
	server *dbserver.Server
	pool   *pgxpool.Pool
}

// maxPostgresConns leaves some of the default 100 connections; further callers
// wait in the pool.
const maxPostgresConns = 90

func (s *postgresStore) Setup(t target) (err error) {
	defer func() {
		if err != nil {
			err = errors.Join(err, s.Close())
		}
	}()
	config, err := pgxpool.ParseConfig(dbserver.PostgresAddress(t.Dir))
	if err != nil {
		return err
	}
	config.MaxConns = int32(min(t.Callers, maxPostgresConns))
	if s.pool, err = pgxpool.NewWithConfig(context.Background(), config); err != nil {
		return err
	}
	s.server = dbserver.Postgres(t.Dir)
	if err := dbserver.InitPostgres(t.Dir, ""); err != nil {
		return err
	}
	if err := s.server.Start(); err != nil {
		return err
	}
	return s.load(t.Records)
}

func (s *postgresStore) load(records int) error {
	ctx := context.Background()
	_, err := s.pool.Exec(ctx, "CREATE TABLE records (key text PRIMARY KEY, claim bytea, result bytea)")
	if err != nil {
		return err
	}
	err = load(records, func(keys []string) error {
		rows := pgx.CopyFromSlice(len(keys), func(i int) ([]any, error) { return []any{keys[i], newValue(resultBytes)}, nil })
		_, err := s.pool.CopyFrom(ctx, pgx.Identifier{"records"}, []string{"key", "result"}, rows)
		return err
	})
	if err != nil {
		return err
	}
	return s.checkpoint()
}

func (s *postgresStore) checkpoint() error {
	_, err := s.pool.Exec(context.Background(), "CHECKPOINT")
	return err
}

func (s *postgresStore) Do(key string, claim, result []byte) error {
	ctx := context.Background()
	tag, err := s.pool.Exec(ctx, "INSERT INTO records (key, claim) VALUES ($1, $2) ON CONFLICT DO NOTHING", key, claim)
	if err != nil {
		return err
	}
	if tag.RowsAffected() == 0 {
		return errTaken
	}
	_, err = s.pool.Exec(ctx, "UPDATE records SET claim = NULL, result = $2 WHERE key = $1", key, result)
	return err
}

func (s *postgresStore) Read(key string) (result []byte, err error) {
	err = s.pool.QueryRow(context.Background(), "SELECT result FROM records WHERE key = $1", key).Scan(&result)
	return result, err
}

// Close stops the server, which writes what it still holds in memory.
func (s *postgresStore) Close() error {
	if s.server == nil {
		return nil
	}
	s.pool.Close()
	s.server.Stop()
	return nil
}
