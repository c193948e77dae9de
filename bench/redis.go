package main

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/redis/rueidis"

	"github.com/idembolt/idem/internal/testkit/dbserver"
)

// redisStore is a private redis-server on a Unix socket, which syncs its append-only file before
// it answers. The client is that of idemredis, and pipelines the commands of concurrent callers.
type redisStore struct {
	server *dbserver.Server
	client rueidis.Client
}

func (s *redisStore) Setup(t target) (err error) {
	defer func() {
		if err != nil {
			err = errors.Join(err, s.Close())
		}
	}()
	s.server = dbserver.Redis(t.Dir)
	// appendfsync is no while loading only.
	if err := dbserver.InitRedis(t.Dir, "appendonly yes", "appendfsync no"); err != nil {
		return err
	}
	if err := s.server.Start(); err != nil {
		return err
	}
	options := rueidis.MustParseURL("unix://" + dbserver.RedisSocket(t.Dir))
	options.DisableCache = true
	client, err := rueidis.NewClient(options)
	if err != nil {
		return err
	}
	s.client = client
	if err := s.load(t.Records); err != nil {
		return err
	}
	durable := client.B().ConfigSet().ParameterValue().ParameterValue("appendfsync", "always").Build()
	return client.Do(context.Background(), durable).Error()
}

// load fills the server and waits until it has compacted its file.
func (s *redisStore) load(records int) error {
	ctx := context.Background()
	err := load(records, func(keys []string) error {
		set := s.client.B().Mset().KeyValue()
		for _, key := range keys {
			set = set.KeyValue(key, rueidis.BinaryString(newValue(resultBytes)))
		}
		return s.client.Do(ctx, set.Build()).Error()
	})
	for err == nil {
		var info string
		info, err = s.client.Do(ctx, s.client.B().Info().Section("persistence").Build()).ToString()
		if strings.Contains(info, "aof_rewrite_in_progress:0") && strings.Contains(info, "aof_rewrite_scheduled:0") {
			break
		}
		time.Sleep(50 * time.Millisecond)
	}
	return err
}

func (s *redisStore) Do(key string, claim, result []byte) error {
	ctx := context.Background()
	err := s.client.Do(ctx, s.client.B().Set().Key(key).Value(rueidis.BinaryString(claim)).Nx().Build()).Error()
	if rueidis.IsRedisNil(err) {
		return errTaken
	}
	if err != nil {
		return err
	}
	return s.client.Do(ctx, s.client.B().Set().Key(key).Value(rueidis.BinaryString(result)).Xx().Build()).Error()
}

func (s *redisStore) Read(key string) ([]byte, error) {
	return s.client.Do(context.Background(), s.client.B().Get().Key(key).Build()).AsBytes()
}

func (s *redisStore) Close() error {
	if s.client != nil {
		s.client.Close()
	}
	if s.server != nil {
		s.server.Stop()
	}
	return nil
}
