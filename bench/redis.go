package main

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/idembolt/idem/internal/testkit/dbserver"
)

// redisStore is a redis-server of its own on a unix socket, with the append-only
// file synced before every answer.
type redisStore struct {
	server *dbserver.Server
	client *redis.Client
}

func (s *redisStore) Setup(t target) (err error) {
	defer func() {
		if err != nil {
			err = errors.Join(err, s.Close())
		}
	}()
	s.client = redis.NewClient(&redis.Options{
		Network: "unix", Addr: dbserver.RedisSocket(t.Dir), PoolSize: t.Callers, MaxRetries: -1,
	})
	s.server = dbserver.Redis(t.Dir)
	// appendfsync is no while loading only.
	if err := dbserver.InitRedis(t.Dir, "appendonly yes", "appendfsync no"); err != nil {
		return err
	}
	if err := s.server.Start(); err != nil {
		return err
	}
	if err := s.load(t.Records); err != nil {
		return err
	}
	return s.client.ConfigSet(context.Background(), "appendfsync", "always").Err()
}

// load fills the server and waits until it has compacted its file.
func (s *redisStore) load(records int) error {
	ctx := context.Background()
	value := make([]byte, resultBytes)
	err := load(records, func(keys []string) error {
		_, err := s.client.Pipelined(ctx, func(p redis.Pipeliner) error {
			for _, key := range keys {
				p.Set(ctx, key, value, 0)
			}
			return nil
		})
		return err
	})
	for err == nil {
		var info string
		info, err = s.client.Info(ctx, "persistence").Result()
		if strings.Contains(info, "aof_rewrite_in_progress:0") && strings.Contains(info, "aof_rewrite_scheduled:0") {
			break
		}
		time.Sleep(50 * time.Millisecond)
	}
	return err
}

func (s *redisStore) Do(key string, claim, result []byte) error {
	ctx := context.Background()
	claimed, err := s.client.SetNX(ctx, key, claim, 0).Result()
	if err != nil {
		return err
	}
	if !claimed {
		return errTaken
	}
	return s.client.SetXX(ctx, key, result, 0).Err()
}

func (s *redisStore) Read(key string) ([]byte, error) {
	return s.client.Get(context.Background(), key).Bytes()
}

func (s *redisStore) Close() error {
	if s.server == nil {
		return nil
	}
	err := s.client.Close()
	s.server.Stop()
	return err
}
