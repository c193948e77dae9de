package idem_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/idembolt/idem"
)

// A store opened by hand can be looked into beside its guard.
func ExampleOpenBoltStore() {
	dir, err := os.MkdirTemp("", "idem")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer os.RemoveAll(dir)
	ctx := context.Background()
	store, err := idem.OpenBoltStore(ctx, filepath.Join(dir, "orders.db"), idem.BoltConfig{LockTimeout: time.Second})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer store.Close()
	guard, err := idem.New(store)
	if err != nil {
		fmt.Println(err)
		return
	}
	for _, id := range []string{"o-2", "o-1"} {
		_, err := idem.Do(ctx, guard, idem.Key{Scope: "order", ID: id}, nil, func(context.Context, *idem.Attempt) (int, error) {
			return 1, nil
		})
		if err != nil {
			fmt.Println(err)
		}
	}
	for rec, err := range store.Scan(ctx, idem.Query{Prefix: "order/"}) {
		fmt.Println(rec.Key, rec.State, err)
	}

	// Output:
	// order/o-1 completed <nil>
	// order/o-2 completed <nil>
}

// Short-lived processes share a file without holding it while they work.
func ExampleOpenTransient() {
	dir, err := os.MkdirTemp("", "idem")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer os.RemoveAll(dir)
	ctx, path := context.Background(), filepath.Join(dir, "jobs.db")

	for range 2 { // two runs of the same job in one month
		store, err := idem.OpenTransient(ctx, path, idem.BoltConfig{})
		if err != nil {
			fmt.Println(err)
			return
		}
		guard, err := idem.New(store)
		if err != nil {
			fmt.Println(err)
			return
		}
		key := idem.Key{Scope: "job", ID: "archive"}
		res, err := idem.Do(ctx, guard, key, nil, func(context.Context, *idem.Attempt) (string, error) {
			return "backed up 17 tables", nil
		}, idem.WithOncePer("month", time.UTC))
		fmt.Println(res.Value, res.Replayed, err)
	}

	// Output:
	// backed up 17 tables false <nil>
	// backed up 17 tables true <nil>
}

// A store alone is compare-and-swap on one record per key.
func ExampleNewMemoryStore() {
	store := idem.NewMemoryStore(idem.MemoryConfig{})
	defer store.Close()
	ctx := context.Background()

	rec := idem.Record{
		Key: idem.Key{Scope: "import", ID: "2026-11"}, State: idem.Completed,
		Value: []byte("done"), ExpiresAt: store.Now().Add(time.Hour),
	}
	first, err := store.Create(ctx, rec)
	fmt.Println(first.Version, err)
	found, err := store.Create(ctx, rec)
	fmt.Println(found.Version, errors.Is(err, idem.ErrConflict))
	fmt.Println(store.Delete(ctx, rec.Key, first.Version))

	// Output:
	// 1 <nil>
	// 1 true
	// <nil>
}

// Open starts a janitor by itself; on a store of one's own it is started by hand.
func ExampleStartJanitor() {
	store := idem.NewMemoryStore(idem.MemoryConfig{})
	defer store.Close()
	ctx := context.Background()
	rec := idem.Record{
		Key: idem.Key{Scope: "import", ID: "old"}, State: idem.Completed, ExpiresAt: store.Now().Add(time.Millisecond),
	}
	if _, err := store.Create(ctx, rec); err != nil {
		fmt.Println(err)
		return
	}

	removed := make(chan int, 1)
	janitor, err := idem.StartJanitor(store, idem.JanitorConfig{
		Interval: 5 * time.Millisecond,
		OnRound: func(n int, _ error) {
			if n > 0 {
				removed <- n
			}
		},
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println("removed", <-removed)
	fmt.Println(janitor.Close())

	// Output:
	// removed 1
	// <nil>
}

// A store outside of this module keeps records in the form that MarshalRecord
// makes. It carries a checksum over the record and its key.
func ExampleMarshalRecord() {
	key := idem.Key{Scope: "charge", ID: "order-1042"}
	data, err := idem.MarshalRecord(idem.Record{
		Key: key, State: idem.Completed, Version: 7, ExpiresAt: time.Unix(1_800_000_000, 0), Value: []byte("receipt"),
	})
	if err != nil {
		panic(err)
	}
	rec, err := idem.UnmarshalRecord(key, data)
	fmt.Println(rec.State, rec.Version, string(rec.Value), err)

	_, err = idem.UnmarshalRecord(idem.Key{Scope: "charge", ID: "order-1043"}, data)
	fmt.Println(err)
	// Output:
	// completed 7 receipt <nil>
	// stored data is damaged: record of "charge/order-1043": its checksum does not match
}

// The order, its event and the record of the key commit together: once, or not at
// all.
func ExampleDoTx() {
	dir, err := os.MkdirTemp("", "idem")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer os.RemoveAll(dir)
	guard, err := idem.Open(filepath.Join(dir, "shop.db"), idem.WithPolicy(idem.Orders))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer guard.Close()

	place := func(_ context.Context, tx *idem.Tx) (string, error) {
		stock, err := tx.Bucket("stock").Get([]byte("lamp"))
		if err != nil {
			return "", err
		}
		if string(stock) == "sold out" {
			return "", idem.Permanent(fmt.Errorf("no lamps left"))
		}
		if err := tx.Bucket("stock").Put([]byte("lamp"), []byte("sold out")); err != nil {
			return "", err
		}
		return "placed", tx.Bucket("events").Append([]byte("lamp sold"))
	}
	for _, id := range []string{"o-1", "o-1", "o-2"} {
		res, err := idem.DoTx(context.Background(), guard, idem.Key{Scope: "order", ID: id}, nil, place)
		fmt.Printf("%s: %q replayed %t %v\n", id, res.Value, res.Replayed, err)
	}

	// Output:
	// o-1: "placed" replayed false <nil>
	// o-1: "placed" replayed true <nil>
	// o-2: "" replayed false "order/o-2" failed: no lamps left
}

// A service keeps its own data in the store's file.
func ExampleBoltStore_Update() {
	dir, err := os.MkdirTemp("", "idem")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer os.RemoveAll(dir)
	ctx := context.Background()
	store, err := idem.OpenBoltStore(ctx, filepath.Join(dir, "app.db"), idem.BoltConfig{})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer store.Close()

	err = store.Update(ctx, func(tx *idem.Tx) error {
		prices := tx.Bucket("prices")
		for _, item := range []string{"lamp", "chair"} {
			if err := prices.Put([]byte(item), []byte("19.99")); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	err = store.View(ctx, func(tx *idem.Tx) error {
		for pair, err := range tx.Bucket("prices").Range(nil, nil) {
			if err != nil {
				return err
			}
			fmt.Printf("%s %s\n", pair.Key, pair.Value)
		}
		return nil
	})
	fmt.Println(err)

	// Output:
	// chair 19.99
	// lamp 19.99
	// <nil>
}

// Two copies of a job have one file open at the same time, and only one sends the month's report.
func ExampleOpenShared() {
	dir, err := os.MkdirTemp("", "idem")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer func() { _ = os.RemoveAll(dir) }()

	for range 2 { // each turn stands for a process
		guard, err := idem.OpenShared(filepath.Join(dir, "jobs.db"))
		if err != nil {
			fmt.Println(err)
			return
		}
		defer func() { _ = guard.Close() }()

		key := idem.Key{Scope: "report", ID: "sales"}
		res, err := idem.Do(context.Background(), guard, key, nil, func(context.Context, *idem.Attempt) (string, error) {
			fmt.Println("sending the report")
			return "sent", nil
		}, idem.WithOncePer("month", time.UTC))
		fmt.Println(res.Value, res.Replayed, err)
	}

	// Output:
	// sending the report
	// sent false <nil>
	// sent true <nil>
}
