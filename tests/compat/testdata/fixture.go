// Command fixture provides stores and a service for scenario.sh. It is compiled against the baseline and
// the working tree, so it may use only the API that both have.
//
//	fixture seed     writes records of every kind, and outbox events, to $IDEM_DB
//	fixture corrupt  adds the unreadable record charge/corrupt
//	fixture serve    locks $IDEM_DB, prints a URL and answers every request to it with 201
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/debounce"
	"github.com/idembolt/idem/fsm"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/outbox"
	"github.com/idembolt/idem/table"
)

func main() {
	ctx, path := context.Background(), os.Getenv("IDEM_DB")
	if os.Args[1] == "corrupt" {
		db := must(bolt.Open(path, 0o600, nil))
		check(db.Update(func(tx *bolt.Tx) error {
			return tx.Bucket([]byte("idem.records")).Put([]byte("charge/corrupt"), bytes.Repeat([]byte{1}, 40))
		}))
		check(db.Close())
		return
	}
	file := must(idem.OpenTransient(ctx, path, idem.BoltConfig{}))
	check(file.Use(ctx, func(s *idem.BoltStore) error {
		if os.Args[1] == "serve" {
			fmt.Println(httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(http.StatusCreated)
			})).URL)
			time.Sleep(time.Hour)
		}
		seedRecords(ctx, s)
		seedPatterns(ctx, s)
		seedOutbox(ctx, s)
		return nil
	}))
	check(file.Close())
}

func seedRecords(ctx context.Context, s *idem.BoltStore) {
	later, earlier := s.Now().Add(24*time.Hour), s.Now().Add(-time.Hour)
	for key, r := range map[string]idem.Record{
		"charge/completed":   {Kind: "func", State: idem.Completed, Value: []byte(`{}`)},
		"charge/failed":      {Kind: "func", State: idem.Failed, Error: "declined"},
		"charge/interrupted": {Kind: "func", State: idem.Interrupted, Error: "timeout"},
		"charge/abandoned":   {Kind: "func", State: idem.Processing, LeaseUntil: earlier},
		"lock/1":             {Kind: "lock", State: idem.Processing, LeaseUntil: later},
		"inbox/1":            {Kind: "inbox", State: idem.Completed},
		"chunk/1":            {Kind: "http.chunk", State: idem.Completed, Value: []byte("part")},
		"unreadable/1":       {Kind: "http", State: idem.Completed, Value: []byte("?")},
	} {
		r.Key, r.Attempt, r.TraceID = must(idem.ParseKey(key)), 1, "trace"
		r.Owner = "r:" + strings.Repeat("0", 32) + "#0000000000000001"
		r.CreatedAt, r.StartedAt, r.UpdatedAt, r.ExpiresAt = earlier, earlier, earlier.Add(time.Second), later
		if r.Kind != "lock" { // a lock has no input
			r.Fingerprint = must(idem.NewFingerprint(s.Secret(), map[string]int{"amount": 1}))
		}
		must(s.Create(ctx, r))
	}
}

func seedPatterns(ctx context.Context, s *idem.BoltStore) {
	machine := must(fsm.New(s, "fsm", fsm.Definition{Initial: "NEW", Transitions: map[string][]string{"NEW": {"PAID"}, "PAID": nil}}))
	must(machine.Start(ctx, "1"))
	must(machine.Fire(ctx, "1", "PAID", []byte("receipt")))
	rows := must(table.New[string](s, "table", table.WithUnique("name", func(row string) string { return row })))
	must(rows.Insert(ctx, "1", "Ada"))
	must(must(debounce.New(s, "debounce", time.Hour)).Allow(ctx, "1"))
	must(must(idemhttp.NewIntents(s, "intent")).Begin(ctx, "1"))
}

// seedOutbox parks the events e1 to e4.
func seedOutbox(ctx context.Context, s *idem.BoltStore) {
	box := must(outbox.New(s))
	for _, id := range []string{"e1", "e2", "e3", "e4"} {
		check(s.Update(ctx, func(tx *idem.Tx) error {
			return box.Append(tx, outbox.Event{
				ID: id, AggregateType: "order", AggregateID: id, Type: "Placed", Payload: []byte("{}"),
				Headers: map[string]string{"tenant": "acme"}, TraceID: "trace",
			})
		}))
	}
	relay := must(outbox.NewRelay(box, func(context.Context, outbox.Event) error { return errors.New("rejected") },
		outbox.WithMaxAttempts(1), outbox.WithBackoff(time.Millisecond, time.Millisecond)))
	running, stop := context.WithCancel(ctx)
	go func() {
		defer stop()
		for len(must(box.List(ctx, 0, 1))) > 0 {
			time.Sleep(10 * time.Millisecond)
		}
	}()
	check(relay.Run(running))
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}
