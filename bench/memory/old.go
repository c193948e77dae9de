package main

import (
	"context"
	"errors"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/bench/internal/aged"
)

const minutesOfYear = int(aged.Year / time.Minute)

// oldStores are the stores that several rows reopen. Each is written once.
var oldStores = map[string]func() aged.Store{
	"small-store": func() aged.Store { return oldStore(100_000, 24*time.Hour) },
	"large-store": func() aged.Store { return oldStore(*records, 24*time.Hour) },
	"year-store":  func() aged.Store { return oldStore(minutesOfYear, aged.Year) },
}

// oldStore has small results, because memory depends more on the number of records than on their size.
func oldStore(records int, expirySpan time.Duration) aged.Store {
	s := aged.New("old", records)
	s.ExpirySpan, s.Template.Value = expirySpan, s.Template.Value[:smallResult]
	return s
}

func writeOld(ctx context.Context, s aged.Store) error {
	if err := s.Write(ctx, path); err != nil {
		return err
	}
	return aged.Merge(ctx, path)
}

// later calls step on a fake clock that is ahead of the real one, and exits with its outcome. Only
// a test can have such a clock.
func later(by time.Duration, step func() error) {
	then := time.Now().Add(by).Round(0)
	test := func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(then))
			if err := step(); err != nil {
				t.Fatal(err)
			}
		})
	}
	testing.Main(regexp.MatchString, []testing.InternalTest{{Name: "later", F: test}}, nil, nil)
}

// restart opens the store as a service does, with a janitor, and adds new keys.
func restart(ctx context.Context, keys int) error {
	g, err := idem.Open(path, idem.WithBolt(smallSettings))
	if err != nil {
		return err
	}
	err = results{suffix: "new", count: keys, size: smallResult, callers: 8}.store(ctx, g)
	return errors.Join(err, g.Close())
}
