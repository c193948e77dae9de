package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os/exec"

	"github.com/redis/rueidis"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/internal/testkit/dbserver"
)

func redisClient(dir string) (rueidis.Client, error) {
	return idemredis.NewClient(rueidis.ClientOption{
		InitAddress: []string{dbserver.RedisSocket(dir)}, ForceSingleClient: true, DisableCache: true,
		DialCtxFn: func(ctx context.Context, path string, dialer *net.Dialer, _ *tls.Config) (net.Conn, error) {
			return dialer.DialContext(ctx, "unix", path)
		},
	})
}

// openRedis has every write wait for the second server, so that the loss of the first one loses nothing.
func openRedis(ctx context.Context, dir string, secret []byte) (idem.Store, error) {
	client, err := redisClient(dir)
	if err != nil {
		return nil, err
	}
	return idemredis.Open(ctx, client, idemredis.Config{Timeout: storeTimeout, SessionTimeout: lease, Replicas: 1, Secret: secret})
}

func redis(dir string) *exec.Cmd { return dbserver.Redis(dir).Command() }

func prepareRedis(dir string) error { return configureRedis(dir) }

// configureRedis has the server write every change to disk before it acknowledges it. The port is for the server that follows.
func configureRedis(dir string, lines ...string) error {
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	defer free.Close()
	return dbserver.InitRedis(dir, append(lines, fmt.Sprint("port ", free.Addr().(*net.TCPAddr).Port), dbserver.RedisDurable)...)
}

func followRedis(ctx context.Context, dir, leader string) error {
	port, err := redisPort(ctx, leader)
	if err != nil {
		return err
	}
	return configureRedis(dir, "replicaof 127.0.0.1 "+port)
}

func redisPort(ctx context.Context, dir string) (string, error) {
	answer, err := askRedis(ctx, dir, "CONFIG", "GET", "port")
	if err != nil {
		return "", err
	}
	settings, err := answer.AsStrMap()
	return settings["port"], err
}

// redisInStep writes something, and waits until the server that follows has it.
func redisInStep(ctx context.Context, leader string) error {
	client, err := redisClient(leader)
	if err != nil {
		return err
	}
	defer client.Close()
	return client.Dedicated(func(one rueidis.DedicatedClient) error {
		if err := one.Do(ctx, one.B().Set().Key("in-step").Value("").Build()).Error(); err != nil {
			return err
		}
		have, err := one.Do(ctx, one.B().Wait().Numreplicas(1).Timeout(1000).Build()).AsInt64()
		if err == nil && have == 0 {
			err = errors.New("no server follows")
		}
		return err
	})
}

// promoteRedis does what a sentinel does.
func promoteRedis(ctx context.Context, dir string) error {
	if _, err := askRedis(ctx, dir, "REPLICAOF", "NO", "ONE"); err != nil {
		return err
	}
	_, err := askRedis(ctx, dir, "CONFIG", "REWRITE")
	return err
}

func askRedis(ctx context.Context, dir string, command ...string) (rueidis.RedisMessage, error) {
	client, err := redisClient(dir)
	if err != nil {
		return rueidis.RedisMessage{}, err
	}
	defer client.Close()
	return client.Do(ctx, client.B().Arbitrary(command...).Build()).ToMessage()
}
