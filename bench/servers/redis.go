package main

import (
	"context"
	"errors"
	"time"

	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
	"github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidisaside"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/internal/testkit/dbserver"
)

const (
	claimed      = "claimed" // stands for the result until there is one
	claimExpiry  = time.Minute
	resultExpiry = 24 * time.Hour
)

func redisWays() []way {
	return []way{
		{"idemredis", "*interrupted* within 10 s, the policy decides", idemRedis},
		{"handwritten go-redis", "runs again when the claim has expired", goRedisByHand},
		{"handwritten rueidis", "runs again when the claim has expired", rueidisByHand},
		{"redsync", "runs again when the lock has expired, after 8 s", redsyncLock},
		{"rueidisaside", "runs again within 10 s; at once, beside work that goes on, if only its connection broke", aside},
	}
}

func idemRedis(ctx context.Context, s *site) (do, error) {
	client, err := rueidis.NewClient(rueidis.MustParseURL("unix://" + dbserver.RedisSocket(s.dir)))
	if err != nil {
		return nil, err
	}
	s.atEnd(client.Close)
	store, err := idemredis.Open(ctx, client, idemredis.Config{})
	if err != nil {
		return nil, err
	}
	s.atEnd(func() { _ = store.Close() })
	return guarded(s, store)
}

// guarded is idem on a store with its defaults.
func guarded(s *site, store idem.Store) (do, error) {
	guard, err := idem.New(store)
	if err != nil {
		return nil, err
	}
	s.atEnd(func() { _ = guard.Close() })
	return func(ctx context.Context, key string) ([]byte, error) {
		res, err := idem.Do(ctx, guard, idem.Key{Scope: "bench", ID: key}, nil,
			func(context.Context, *idem.Attempt) ([]byte, error) { return s.work(), nil })
		return res.Value, err
	}, nil
}

// finished tells a result from a claim.
func finished(value []byte, err error) ([]byte, error) {
	if err == nil && string(value) == claimed {
		return nil, idem.ErrInProgress
	}
	return value, err
}

// newGoRedis pipelines the commands of concurrent callers, as rueidis does by default.
func newGoRedis(s *site) (*redis.AutoPipeliner, error) {
	client := redis.NewClient(&redis.Options{Network: "unix", Addr: dbserver.RedisSocket(s.dir)})
	s.atEnd(func() { _ = client.Close() })
	return client.AutoPipeline()
}

func goRedisByHand(_ context.Context, s *site) (do, error) {
	client, err := newGoRedis(s)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context, key string) ([]byte, error) {
		stored, err := client.SetArgs(ctx, key, claimed, redis.SetArgs{Mode: "NX", Get: true, TTL: claimExpiry}).Bytes()
		if !errors.Is(err, redis.Nil) {
			return finished(stored, err)
		}
		result := s.work()
		return result, client.Set(ctx, key, result, resultExpiry).Err()
	}, nil
}

func rueidisByHand(_ context.Context, s *site) (do, error) {
	client, err := rueidis.NewClient(rueidis.MustParseURL("unix://" + dbserver.RedisSocket(s.dir)))
	if err != nil {
		return nil, err
	}
	s.atEnd(client.Close)
	return func(ctx context.Context, key string) ([]byte, error) {
		stored, err := client.Do(ctx, client.B().Set().Key(key).Value(claimed).Nx().Get().Ex(claimExpiry).Build()).AsBytes()
		if !rueidis.IsRedisNil(err) {
			return finished(stored, err)
		}
		result := s.work()
		return result, client.Do(ctx, client.B().Set().Key(key).Value(rueidis.BinaryString(result)).Ex(resultExpiry).Build()).Error()
	}, nil
}

// redsyncLock looks for the result before it takes the lock, so that repeats need none, and again when it has it.
func redsyncLock(_ context.Context, s *site) (do, error) {
	client, err := newGoRedis(s)
	if err != nil {
		return nil, err
	}
	locks := redsync.New(goredis.NewPool(client))
	return func(ctx context.Context, key string) (result []byte, err error) {
		if result, err = client.Get(ctx, key).Bytes(); !errors.Is(err, redis.Nil) {
			return result, err
		}
		lock := locks.NewMutex("lock:" + key)
		if err := lock.LockContext(ctx); err != nil {
			return nil, err
		}
		defer func() {
			_, unlockErr := lock.UnlockContext(ctx)
			err = errors.Join(err, unlockErr)
		}()
		if result, err = client.Get(ctx, key).Bytes(); !errors.Is(err, redis.Nil) {
			return result, err
		}
		result = s.work()
		return result, client.Set(ctx, key, result, resultExpiry).Err()
	}, nil
}

func aside(_ context.Context, s *site) (do, error) {
	client, err := rueidisaside.NewClient(rueidisaside.ClientOption{
		ClientOption: rueidis.MustParseURL("unix://" + dbserver.RedisSocket(s.dir)),
	})
	if err != nil {
		return nil, err
	}
	s.atEnd(client.Close)
	return func(ctx context.Context, key string) ([]byte, error) {
		result, err := client.Get(ctx, resultExpiry, key, func(context.Context, string) (string, error) { return string(s.work()), nil })
		return []byte(result), err
	}, nil
}
