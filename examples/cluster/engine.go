package main

import (
	"context"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/migrate"
)

// engine is what keeps records in a folder: a server that listens on a socket in it and another one that follows it, or a file.
type engine struct {
	socket  string                                              // its name, "" for a file, which has none of the next five either
	prepare func(dir string) error                              // makes the folder of a new server
	follow  func(ctx context.Context, dir, leader string) error // makes the folder of one that follows another
	server  func(dir string) *exec.Cmd
	inStep  func(ctx context.Context, leader string) error // an error unless the follower has all that is acknowledged
	promote func(ctx context.Context, dir string) error    // has a follower lead
	// open opens the store until the process ends. secret is for one that is new, nil makes a random one.
	open func(ctx context.Context, dir string, secret []byte) (idem.Store, error)
}

var engines = map[string]engine{
	"postgresql": {dbserver.PostgresSocketName, preparePostgres, followPostgres, postgres, postgresInStep, promotePostgres, openPostgres},
	"redis":      {dbserver.RedisSocketName, prepareRedis, followRedis, redis, redisInStep, promoteRedis, openRedis},
	"file":       {open: openFile},
}

// storeTimeout is how long a service waits for its store. Its clients are told to come back then.
const storeTimeout = 3 * time.Second

// openRecords opens the store in which the records are, or while they move to another engine, next, both as one.
func openRecords(ctx context.Context, dir, now, next string) (idem.Store, error) {
	store, err := engines[now].open(ctx, dir, nil)
	if err != nil {
		return nil, err
	}
	if next == "" {
		return store, nil
	}
	to, err := engines[next].open(ctx, dir, store.(idem.SecretKeeper).Secret())
	if err != nil {
		return nil, err
	}
	return migrate.Move(ctx, store, to)
}

// openFile has the processes share a file. Their folders are in the one that it is in.
func openFile(ctx context.Context, dir string, secret []byte) (idem.Store, error) {
	return idem.OpenTransient(ctx, filepath.Join(filepath.Dir(dir), "idem.db"), idem.BoltConfig{Secret: secret, LockTimeout: storeTimeout})
}
