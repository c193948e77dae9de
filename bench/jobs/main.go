//go:build linux

// Command jobs compares batches, shared files and idemctl's jobs and maintenance with SQLite, rush
// and GNU parallel. See bench/README.md for the method.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/idembolt/idem/bench/internal/sqlitebuild"
)

type bench struct {
	dir      string
	root     string // of the repository
	idemctl  string
	baseline string
	size     int // 0 selects each row's default sizes
	rounds   int

	baselineSet bool   // by a flag
	header      string // of the last Markdown table
}

const allRows = "shared,each-new,each-sync,each-busy,each-done,each-large,batch-done,run-io,run-large,run-start," +
	"crowd,crowd-each,crowd-shared,crowd-busy,crowd-wait,service,maintenance,served,tool"

type benchRow struct {
	measure func(b *bench, ctx context.Context, size int) error
	sizes   []int
}

var rows = map[string]benchRow{
	"shared":       {(*bench).shared, []int{500, 3000}},
	"each-new":     {(*bench).eachNew, []int{10_000}},
	"each-sync":    {(*bench).eachSync, []int{1000}},
	"each-busy":    {(*bench).eachBusy, []int{5000}},
	"each-done":    {(*bench).eachDone, []int{100_000}},
	"each-large":   {(*bench).eachLarge, []int{1_000_000}},
	"batch-done":   {(*bench).batchDone, []int{1_000_000}},
	"run-io":       {(*bench).runIO, []int{20}},
	"run-large":    {(*bench).runLarge, []int{1_000_000}},
	"run-start":    {(*bench).runStart, []int{50}},
	"crowd":        {(*bench).crowd, []int{32, 400}},
	"crowd-each":   {(*bench).crowdEach, []int{32, 160}},
	"crowd-shared": {crowdShared(smallBatch), []int{8, 32, 160}},
	"crowd-busy":   {crowdShared(busyBatch), []int{4, 16}},
	"crowd-wait":   {(*bench).crowdWait, []int{32, 160}},
	"service":      {(*bench).service, []int{500}},
	"maintenance":  {(*bench).maintenance, []int{100_000}},
	"served":       {(*bench).servedMaintenance, []int{100_000}},
}

// driverRows use the SQLite that is compiled into this program.
var driverRows = []string{"shared", "crowd-shared", "crowd-busy"}

func main() {
	log.SetFlags(0)
	if err := run(); err != nil {
		log.Fatal("jobs: ", err)
	}
}

func run() (err error) {
	if task := os.Getenv(sharerEnv); task != "" {
		return share(task)
	}
	if task := os.Getenv(listerEnv); task != "" {
		return listRows(task)
	}
	if path := os.Getenv(serverEnv); path != "" {
		return serve(path)
	}
	var b bench
	only := flag.String("only", allRows, "`rows` to measure")
	flag.IntVar(&b.size, "n", 0, "override each row's `size`: keys per process or caller, items, runs, processes or records")
	flag.IntVar(&b.rounds, "rounds", 3, "`number` of rounds; short measurements take three times as many")
	flag.StringVar(&b.dir, "dir", "", "`directory` on the disk to measure")
	flag.StringVar(&b.baseline, "baseline", "HEAD^", "`commit` that the service row is compared with, and the tool rows if it is given")
	flag.StringVar(&b.idemctl, "idemctl", "", "absolute `path` of the binary to measure, instead of building the working tree")
	flag.Parse()
	flag.Visit(func(f *flag.Flag) { b.baselineSet = b.baselineSet || f.Name == "baseline" })
	if b.size < 0 || b.rounds < 1 {
		return errors.New("-n and -rounds must be positive")
	}
	names := strings.Split(*only, ",")
	err = checkRows(names)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if b.root, err = output(ctx, "", "git", "rev-parse", "--show-toplevel"); err != nil {
		return err
	}
	if b.dir, err = os.MkdirTemp(b.dir, "idem-jobs-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.dir)) }()
	if b.dir, err = filepath.Abs(b.dir); err != nil {
		return err
	}
	if b.idemctl == "" && slices.ContainsFunc(names, needsIdemctl) {
		b.idemctl = b.path("idemctl")
		if err := build(ctx, b.root, "./cmd/idemctl", b.idemctl); err != nil {
			return err
		}
	}
	for _, name := range names {
		row := rows[name]
		if b.size > 0 {
			row.sizes = []int{b.size}
		}
		for _, size := range row.sizes {
			if err := row.measure(&b, ctx, size); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	return nil
}

func needsIdemctl(row string) bool {
	return row != "shared" && row != "service" && !strings.HasPrefix(row, "tool")
}

// checkRows rejects the rows that are unknown, or that this build cannot measure fairly.
func checkRows(names []string) error {
	unfair := sqlitebuild.Check()
	for _, name := range names {
		if _, ok := rows[name]; !ok {
			return fmt.Errorf("unknown row %q: choose from %s,%s", name, allRows, toolRows)
		}
		if unfair != nil && slices.Contains(driverRows, name) {
			return fmt.Errorf("%s: %w", name, unfair)
		}
	}
	return nil
}

func (b *bench) path(name string, numbers ...int) string {
	for _, n := range numbers {
		name += "-" + strconv.Itoa(n)
	}
	return filepath.Join(b.dir, name)
}
