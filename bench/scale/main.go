// Command scale measures how idem's file store does as it grows, expires, is killed, and is looked into. It
// needs a quiet machine, up to 10 GB of disk, and a quarter of an hour; -only picks a part.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/idembolt/idem"
)

// scale is what is measured, and with how much.
type scale struct {
	dir          string
	small, large int
	expiring     int
	length       time.Duration
}

func main() {
	var s scale
	parts := map[string]func(context.Context) error{"growth": s.growth, "reopening": s.reopening, "retention": s.retention, "expiry": s.expiry,
		"operators": s.operators, "compacting": s.compacting, "reading": s.reading, "writes": s.writes, "cpu": s.cpu}
	only := flag.String("only", "growth,cpu,reopening,retention,expiry,operators,reading,compacting,writes", "`parts` to measure")
	flag.StringVar(&s.dir, "dir", "", "make the stores in a new folder in `dir`, on the disk to measure")
	flag.IntVar(&s.small, "small", 100_000, "`records` of the small store")
	flag.IntVar(&s.large, "large", 5_000_000, "`records` of the large one")
	flag.IntVar(&s.expiring, "expiring", 1_000_000, "`records` that run out at once")
	flag.DurationVar(&s.length, "length", 90*time.Second, "`length` of the parts on retention and operators")
	victim := flag.String("victim", "", "used by the program itself")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	err := func() (err error) {
		if *victim != "" {
			return beKilled(ctx, *victim)
		}
		if s.dir, err = os.MkdirTemp(s.dir, "idem-scale-"); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, os.RemoveAll(s.dir)) }()
		for name := range strings.SplitSeq(*only, ",") {
			part := parts[name]
			if part == nil {
				return fmt.Errorf("unknown part %q", name)
			}
			fmt.Printf("%s\n", name)
			if err := part(ctx); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
		return nil
	}()
	if err != nil {
		fmt.Fprintln(os.Stderr, "scale:", err)
		os.Exit(1)
	}
}

// reopening kills a process that writes to a store of either size, and opens it.
func (s *scale) reopening(ctx context.Context) error {
	for _, records := range []int{s.small, s.large} {
		path, err := s.fill(ctx, yearOf(records))
		if err != nil {
			return err
		}
		var took []time.Duration
		for range 5 {
			if err := kill(ctx, path); err != nil {
				return err
			}
			began := time.Now()
			g, err := idem.Open(path)
			if err != nil {
				return err
			}
			took = append(took, time.Since(began))
			if err := g.Close(); err != nil {
				return err
			}
		}
		slices.Sort(took)
		fmt.Printf("  %9d records: open %v after a kill, at most %v\n", records, took[2].Round(time.Millisecond), took[4].Round(time.Millisecond))
	}
	return nil
}

// retention keeps records for three seconds only, at full speed.
func (s *scale) retention(ctx context.Context) error {
	store, g, err := openStore(filepath.Join(s.dir, "retention.db"))
	if err != nil {
		return err
	}
	defer g.Close()
	const samples = 9
	for i := range samples {
		w := work(ctx, g, 64, s.length/samples, 3*time.Second)
		info, err := store.Info(ctx)
		if err = errors.Join(w.err, err); err != nil {
			return err
		}
		fmt.Printf("  after %3.0f s: %6.0f ops/s, %8d records, %5d MB of file, %5d MB in use, %4d MB of records\n",
			(s.length * time.Duration(i+1) / samples).Seconds(), w.rate(), info.Records, info.FileBytes>>20, info.UsedBytes>>20, info.RecordBytes>>20)
	}
	return nil
}

// expiry has many records run out at once beside other work.
func (s *scale) expiry(ctx context.Context) error {
	const until = 2 * time.Minute
	expires := time.Now().Add(until)
	contents := yearOf(s.expiring)
	contents.FirstExpiry, contents.ExpirySpan = expires, 0
	path, err := s.fill(ctx, contents)
	if err != nil {
		return err
	}
	store, g, err := openStore(path)
	if err != nil {
		return err
	}
	defer g.Close()
	for _, when := range []struct {
		name  string
		after time.Duration
	}{{"before", -25 * time.Second}, {"while they go", 0}, {"later", 65 * time.Second}} {
		time.Sleep(time.Until(expires.Add(when.after)))
		w := work(ctx, g, 8, 20*time.Second, time.Hour)
		info, err := store.Info(ctx)
		if err = errors.Join(w.err, err); err != nil {
			return err
		}
		fmt.Printf("  %-13s: %6.0f ops/s, p99 %v, %8d records, %5d MB of file, %5d MB in use\n",
			when.name, w.rate(), w.p99(), info.Records, info.FileBytes>>20, info.UsedBytes>>20)
	}
	return nil
}
