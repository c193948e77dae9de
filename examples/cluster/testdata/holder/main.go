// Command holder runs one key until its standard input ends, and reports each event with its time. It compiles against every
// release that has server stores.
package main

import (
	"context"
	"crypto/tls"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/redis/rueidis"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/idemredis"
)

func main() {
	postgres := flag.String("postgresql", "", "connection string")
	redis := flag.String("redis", "", "socket")
	key := flag.String("key", "", "key to run")
	lease := flag.Duration("lease", 0, "lease")
	wait := flag.Duration("wait", 0, "how long to wait for another holder")
	flag.Parse()
	store, err := open(*postgres, *redis)
	if err != nil {
		log.Fatal(err)
	}
	guard, err := idem.New(store, idem.WithPolicy(idem.Policy{Retention: time.Hour, Lease: *lease, OnInterrupted: idem.Rerun()}))
	if err != nil {
		log.Fatal(err)
	}
	finish := make(chan struct{})
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		close(finish)
	}()
	report("opened")
	res, err := idem.Do(context.Background(), guard, idem.Key{Scope: "held", ID: *key}, nil, func(ctx context.Context, _ *idem.Attempt) (int, error) {
		report("running")
		select {
		case <-ctx.Done():
			report("cancelled")
			log.Print(context.Cause(ctx))
			<-finish
		case <-finish:
		}
		return 1, nil
	}, idem.WithWait(*wait))
	switch {
	case err != nil:
		log.Print(err)
		report("failed")
	case res.Replayed:
		report("replayed")
	default:
		report("recorded")
	}
}

func report(event string) { fmt.Println(event, time.Now().UnixNano()) }

func open(postgres, redis string) (idem.Store, error) {
	const patient = 10 * time.Second
	ctx := context.Background()
	if postgres != "" {
		pool, err := pgxpool.New(ctx, postgres)
		if err != nil {
			return nil, err
		}
		return idempg.Open(ctx, pool, idempg.Config{Timeout: patient})
	}
	client, err := rueidis.NewClient(rueidis.ClientOption{
		InitAddress: []string{redis}, ForceSingleClient: true, DisableCache: true,
		DialCtxFn: func(ctx context.Context, path string, dialer *net.Dialer, _ *tls.Config) (net.Conn, error) {
			return dialer.DialContext(ctx, "unix", path)
		},
	})
	if err != nil {
		return nil, err
	}
	return idemredis.Open(ctx, client, idemredis.Config{Timeout: patient})
}
