// Command servers compares idem on Redis and on PostgreSQL with other ways of doing work once per key and answering
// repeats with its result: by hand, and with modules that are made or used for it. It starts the two servers, on which
// all ways take turns. The work takes no time, its result has 400 bytes. Read the figures as ratios within one run.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/idembolt/idem/internal/testkit/dbserver"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// engine is a server and the ways to use it. The first one is idem's.
type engine struct {
	name   string
	create func(dir string) (*dbserver.Server, error)
	ways   []way
}

func engines() []engine {
	return []engine{
		{"Redis", func(dir string) (*dbserver.Server, error) {
			return dbserver.Redis(dir), dbserver.InitRedis(dir, "appendonly yes", "appendfsync always")
		}, redisWays()},
		{"PostgreSQL", func(dir string) (*dbserver.Server, error) {
			return dbserver.Postgres(dir, "max_connections="+strconv.Itoa(2*len(postgresWays())*postgresConns)), dbserver.InitPostgres(dir, "")
		}, postgresWays()},
	}
}

// chosen returns the engines that are named in a comma-separated list; "" means all.
func chosen(list string) ([]engine, error) {
	all := engines()
	if list == "" {
		return all, nil
	}
	var some []engine
	for name := range strings.SplitSeq(list, ",") {
		i := slices.IndexFunc(all, func(e engine) bool { return strings.EqualFold(e.name, name) })
		if i < 0 {
			return nil, fmt.Errorf("unknown server %q", name)
		}
		some = append(some, all[i])
	}
	return some, nil
}

func main() {
	only := flag.String("only", "", "only on these `servers`: redis,postgresql")
	numbers := flag.String("callers", "1,32,128", "numbers of `callers`")
	dir := flag.String("dir", "", "make the servers' folders in a new one in `dir`, on the disk to measure")
	var p plan
	flag.IntVar(&p.rounds, "rounds", 13, "`rounds` for each way and number of callers")
	flag.DurationVar(&p.length, "round", 300*time.Millisecond, "`length` of a round with new keys; one with repeats takes a third")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	engines, err := chosen(*only)
	if err == nil {
		err = p.parseCallers(*numbers)
	}
	if err == nil {
		err = run(ctx, p, engines, *dir, os.Stdout)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "servers:", err)
		os.Exit(1)
	}
}

// run measures on the given servers, and writes the report.
func run(ctx context.Context, p plan, engines []engine, dir string, out io.Writer) (err error) {
	if dir, err = os.MkdirTemp(cmp.Or(dir, needs.ReachableTemp()), "idem-servers-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if err := os.Chmod(dir, 0o755); err != nil { // a server may run as another user
		return err
	}
	var ends []func()
	defer func() {
		for _, end := range slices.Backward(ends) {
			end()
		}
	}()
	var all []*runner
	for _, e := range engines {
		home := filepath.Join(dir, e.name)
		if err := os.Mkdir(home, 0o755); err != nil {
			return err
		}
		server, err := e.create(home)
		if err == nil {
			err = server.Start()
		}
		if err != nil {
			return fmt.Errorf("%s: %w", e.name, err)
		}
		ends = append(ends, server.Stop)
		for _, w := range e.ways {
			r, err := open(ctx, e.name, w, home)
			ends = append(ends, r.close)
			if err != nil {
				return err
			}
			all = append(all, r)
		}
	}
	if err := p.measure(ctx, all); err != nil {
		return err
	}
	return p.report(out, all)
}
