package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/rueidis"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/internal/core/retry"
)

// redisParameters are checked because rueidis ignores others: a misspelt prefix would select another store.
const redisParameters = "prefix, replicas, accept_crash_loss, session_timeout, password, db, addr, master_set, " +
	"cacert, cert, key, skip_verify, dial_timeout, write_timeout, protocol, client_name"

func connectRedis(ctx context.Context, u url.URL, c app.ServerConfig, sessionTimeout time.Duration, log *slog.Logger) (app.Server, func(), error) {
	query := u.Query()
	for name := range query {
		if !slices.Contains(strings.Split(redisParameters, ", "), name) {
			return nil, nil, app.Usage("the Redis URL has an unknown parameter: use %s", redisParameters)
		}
	}
	replicas, err := strconv.Atoi(cmp.Or(query.Get("replicas"), "0"))
	if err != nil || replicas < 0 {
		return nil, nil, app.Usage("replicas in the Redis URL must be a number, 0 or more")
	}
	acceptCrashLoss, err := strconv.ParseBool(cmp.Or(query.Get("accept_crash_loss"), "false"))
	if err != nil {
		return nil, nil, app.Usage("accept_crash_loss in the Redis URL must be true or false")
	}
	options, err := redisOptions(u)
	if err != nil {
		return nil, nil, app.Usage("%w", err)
	}
	client, err := awaitRedis(ctx, options, callTimeout(sessionTimeout))
	if err != nil {
		return nil, nil, explainRedis(explainTLS(explainLogin(err, options), options.TLSConfig))
	}
	store, err := openRedis(ctx, client, idemredis.Config{
		Prefix: cmp.Or(query.Get("prefix"), "idem"), Replicas: replicas, SessionTimeout: sessionTimeout, Timeout: callTimeout(sessionTimeout),
		AcceptCrashLoss: acceptCrashLoss, RequirePrimary: c.Job, Secret: c.Secret, CacheBytes: cacheBytes(c), Logger: log,
	}, c.Create)
	if err != nil {
		client.Close()
		if replicas > 0 && errors.Is(err, idemredis.ErrOutcomeUnknown) {
			err = fmt.Errorf("%w (restore the missing replicas, or lower replicas in the URL)", err)
		}
		return nil, nil, explainRedis(err)
	}
	if c.Create && query.Has("master_set") && !query.Has("replicas") {
		log.Warn("a Sentinel failover loses the latest records, so their work runs again: " +
			"add replicas=N to the URL to wait for N replicas, or replicas=0 to accept that")
	}
	return store, client.Close, nil
}

// awaitRedis connects, and waits like any call for a server that is unreachable or starting.
func awaitRedis(ctx context.Context, options rueidis.ClientOption, limit time.Duration) (rueidis.Client, error) {
	waiting, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		client, err := idemredis.NewClient(options)
		if !errors.Is(err, idem.ErrUnavailable) || !retry.Sleep(waiting, 100*time.Millisecond) {
			if err != nil {
				return nil, cmp.Or(ctx.Err(), err)
			}
			return client, nil
		}
	}
}

// explainLogin adds the next step if a server or Sentinel rejects the credentials. The client does not report which of them did.
func explainLogin(err error, options rueidis.ClientOption) error {
	code, _, _ := strings.Cut(err.Error(), " ")
	switch {
	case code != "NOAUTH" && code != "WRONGPASS":
		return err
	case options.Password == "":
		return fmt.Errorf("%w (set REDISCLI_AUTH to the password)", err)
	case options.Sentinel.MasterSet != "":
		return fmt.Errorf("%w (the password must be valid both on Redis and for the default user of the Sentinels)", err)
	case options.Username == "":
		return fmt.Errorf("%w (to name a user, write USER:@HOST: without the colon, USER is the password)", err)
	default:
		return err
	}
}

// explainRedis handles a server that lacks a command. Redis then quotes its arguments, which may be a password.
func explainRedis(err error) error {
	message, _, _ := strings.Cut(err.Error(), ", with args")
	if !strings.Contains(message, "unknown command") {
		return err
	}
	return fmt.Errorf("%s (the URL needs master_set if it names Sentinels, and only then)", message)
}

// openRedis checks for the store first: Open would create one, with a secret that makes a later import fail.
func openRedis(ctx context.Context, client rueidis.Client, config idemredis.Config, create bool) (*idemredis.Store, error) {
	if !create {
		config.ReadIfUnfit = true
		ctx, cancel := context.WithTimeout(ctx, config.Timeout) // the client retries while the server loads its data
		defer cancel()
		exists, err := client.Do(ctx, client.B().Exists().Key("{"+config.Prefix+"}about").Build()).AsBool()
		answer, rejected := rueidis.IsRedisErr(err)
		switch {
		case rejected && strings.HasPrefix(answer.Error(), "NOPERM"): // Open fails likewise, and explains it
		case rejected && answer.IsLoading(), errors.Is(err, context.DeadlineExceeded):
			return nil, fmt.Errorf("%w: redis is starting or does not answer: try again when it has loaded its data: %w", idem.ErrUnavailable, err)
		case !exists:
			return nil, cmp.Or(err, app.ErrNoStore)
		}
	}
	return idemredis.Open(ctx, client, config)
}
