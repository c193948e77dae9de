package idem_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/stores/capability"
)

// The benchmarks compare ways of doing the same work, so read them as ratios
// within one run. One operation on a new key is two durable writes: the claim
// and the result (400 bytes), under a random-looking key of 36 bytes.

var (
	benchResult  = make([]byte, 400)
	benchClaim   = make([]byte, 120)
	benchCallers = []int{1, 16, 128}
)

func benchGuard(b *testing.B, c idem.BoltConfig) *idem.Guard {
	b.Helper()
	g, err := idem.Open(filepath.Join(b.TempDir(), "idem.db"), idem.WithBolt(c))
	require.NoError(b, err)
	b.Cleanup(func() { require.NoError(b, g.Close()) })
	return g
}

func benchKey(n int64) idem.Key {
	// A multiplicative hash spreads the keys over the file as random ones would.
	return idem.Key{Scope: "bench", ID: fmt.Sprintf("%016x-%013d", uint64(n)*0x9E3779B97F4A7C15, n)}
}

func benchWork(context.Context, *idem.Attempt) ([]byte, error) { return benchResult, nil }

// shared runs op b.N times, spread over a fixed number of callers.
func shared(b *testing.B, callers int, op func(n int64) error) {
	b.Helper()
	var next atomic.Int64
	var wg sync.WaitGroup
	b.ReportAllocs()
	b.ResetTimer()
	for range callers {
		wg.Go(func() {
			for n := next.Add(1); n <= int64(b.N); n = next.Add(1) {
				if err := op(n); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "ops/s")
}

func BenchmarkNewKey(b *testing.B) {
	for _, callers := range benchCallers {
		b.Run(fmt.Sprintf("store=idem/callers=%d", callers), func(b *testing.B) {
			g := benchGuard(b, idem.BoltConfig{})
			shared(b, callers, func(n int64) error {
				_, err := idem.Do(context.Background(), g, benchKey(n), nil, benchWork)
				return err
			})
		})
		b.Run(fmt.Sprintf("store=bbolt-update/callers=%d", callers), func(b *testing.B) {
			db := benchBolt(b, callers)
			shared(b, callers, func(n int64) error { return twoPuts(db.Update, n) })
		})
		b.Run(fmt.Sprintf("store=bbolt-batch/callers=%d", callers), func(b *testing.B) {
			db := benchBolt(b, callers)
			shared(b, callers, func(n int64) error { return twoPuts(db.Batch, n) })
		})
	}
}

// benchBolt opens plain bbolt with batches that its callers can fill. With the default size, every
// call of Batch would wait for 10 ms.
func benchBolt(b *testing.B, callers int) *bolt.DB {
	b.Helper()
	db, err := bolt.Open(filepath.Join(b.TempDir(), "plain.db"), 0o600, &bolt.Options{FreelistType: bolt.FreelistMapType, NoFreelistSync: true})
	require.NoError(b, err)
	db.MaxBatchSize, db.MaxBatchDelay = callers, time.Millisecond
	b.Cleanup(func() { require.NoError(b, db.Close()) })
	require.NoError(b, db.Update(func(tx *bolt.Tx) error {
		_, err := tx.CreateBucket([]byte("records"))
		return err
	}))
	return db
}

// twoPuts is what a program without idem would do around its work.
func twoPuts(write func(func(*bolt.Tx) error) error, n int64) error {
	key := []byte(benchKey(n).String())
	for _, value := range [][]byte{benchClaim, benchResult} {
		err := write(func(tx *bolt.Tx) error { return tx.Bucket([]byte("records")).Put(key, value) })
		if err != nil {
			return err
		}
	}
	return nil
}

// repeatStore is where replays come from.
type repeatStore struct {
	name   string
	config idem.BoltConfig
	keys   int
}

var repeatStores = []repeatStore{{"cache", idem.BoltConfig{}, 1}, {"bbolt", idem.BoltConfig{CacheBytes: -1}, 100_000}}

func BenchmarkRepeat(b *testing.B) {
	type order struct {
		ID     string `json:"id"`
		Amount int    `json:"amount"`
	}
	inputs := []struct {
		name  string
		value any
	}{{"none", nil}, {"bytes", []byte("amount=120")}, {"json", order{"order-1042", 120}}}
	for _, store := range repeatStores {
		for _, input := range inputs {
			b.Run(fmt.Sprintf("from=%s/input=%s", store.name, input.name), func(b *testing.B) {
				repeats(b, store, input.value, benchWork)
			})
		}
	}
}

// BenchmarkRepeatTypical replays what a service typically protects: a request of ten fields, whose result is a small struct.
func BenchmarkRepeatTypical(b *testing.B) {
	type payment struct {
		Order       string    `json:"order"`
		Customer    string    `json:"customer"`
		Email       string    `json:"email"`
		Amount      int64     `json:"amount"`
		Currency    string    `json:"currency"`
		Method      string    `json:"method"`
		Description string    `json:"description"`
		Capture     bool      `json:"capture"`
		Items       []string  `json:"items"`
		Created     time.Time `json:"created"`
	}
	type receipt struct {
		ID     string `json:"id"`
		Status string `json:"status"`
		Amount int64  `json:"amount"`
	}
	input := payment{
		Order: "order-1042", Customer: "customer-83125", Email: "ada@example.com", Amount: 12050, Currency: "EUR", Method: "card",
		Description: "Two books and delivery", Capture: true, Items: []string{"book-2231", "book-7710"},
		Created: time.Date(2026, time.March, 1, 12, 30, 0, 0, time.UTC),
	}
	encoded, err := json.Marshal(input)
	require.NoError(b, err)
	charge := func(context.Context, *idem.Attempt) (receipt, error) {
		return receipt{ID: "charge-559201", Status: "succeeded", Amount: input.Amount}, nil
	}
	for _, store := range repeatStores {
		b.Run("from="+store.name, func(b *testing.B) {
			repeats(b, store, input, charge)
			b.ReportMetric(float64(len(encoded)), "input-bytes")
		})
	}
	b.Run("ratio=cache-to-json", func(b *testing.B) { repeatsAgainstJSON(b, benchGuard(b, idem.BoltConfig{}), input, charge) })
}

// BenchmarkRepeatUntyped replays a request that was decoded into an any, so that every value in it
// has to be inspected.
func BenchmarkRepeatUntyped(b *testing.B) {
	var input any
	require.NoError(b, json.Unmarshal([]byte(`{"order": "order-1042", "amount": 12050, "capture": true, "tags": ["gift", "express"],
		"customer": {"id": 83125, "email": "ada@example.com", "address": {"city": "Turin", "lines": ["Via Po 1", null]}},
		"items": [{"sku": "book-2231", "count": 1, "price": 50.5}, {"sku": "book-7710", "count": 2, "price": 35}]}`), &input))
	for _, store := range repeatStores {
		b.Run("from="+store.name, func(b *testing.B) { repeats(b, store, input, benchWork) })
	}
}

// repeatsAgainstJSON reports the time of a replay as a multiple of the time to marshal its input and unmarshal its result.
// The two alternate in short rounds, so that other load on the machine affects both alike. One operation is one round of each.
func repeatsAgainstJSON[T any](b *testing.B, g *idem.Guard, input any, work func(context.Context, *idem.Attempt) (T, error)) {
	b.Helper()
	const calls = 500
	ctx, key := b.Context(), benchKey(1)
	first, err := idem.Do(ctx, g, key, input, work)
	require.NoError(b, err)
	var replaying, coding time.Duration
	for b.Loop() {
		start := time.Now()
		for range calls {
			if res, err := idem.Do(ctx, g, key, input, work); err != nil || !res.Replayed {
				b.Fatal(res.Replayed, err)
			}
		}
		replaying += time.Since(start)
		start = time.Now()
		for range calls {
			if _, err := json.Marshal(input); err != nil {
				b.Fatal(err)
			}
			if err := json.Unmarshal(first.Record.Value, new(T)); err != nil {
				b.Fatal(err)
			}
		}
		coding += time.Since(start)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(replaying)/float64(b.N*calls), "ns/replay")
	b.ReportMetric(float64(coding)/float64(b.N*calls), "ns/json")
	b.ReportMetric(float64(replaying)/float64(coding), "replay/json")
}

// repeats completes the keys of a store, and measures their replays in turn. They are then in the journal and in several runs.
func repeats[T any](b *testing.B, store repeatStore, input any, work func(context.Context, *idem.Attempt) (T, error)) {
	b.Helper()
	ctx, g := b.Context(), benchGuard(b, store.config)
	keys := completeKeys(b, g, store.keys, input, work)
	b.ReportAllocs()
	for n := 0; b.Loop(); n++ {
		if res, err := idem.Do(ctx, g, keys[n%len(keys)], input, work); err != nil || !res.Replayed {
			b.Fatal(res.Replayed, err)
		}
	}
}

func completeKeys[T any](b *testing.B, g *idem.Guard, count int, input any, work func(context.Context, *idem.Attempt) (T, error)) []idem.Key {
	b.Helper()
	const callers = 128
	ctx, keys := b.Context(), make([]idem.Key, count)
	var filling sync.WaitGroup
	for first := range callers {
		filling.Go(func() {
			for n := first; n < len(keys); n += callers {
				keys[n] = benchKey(int64(n))
				if _, err := idem.Do(ctx, g, keys[n], input, work); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	filling.Wait()
	return keys
}

// BenchmarkHotKeys replays keys by Zipf's law in a service that writes one new key per 100 calls.
// It reports the share of replays that the cache has served, and that of an ideal LRU of its size.
// Use -benchtime 300000x: as many calls again precede the measured ones.
func BenchmarkHotKeys(b *testing.B) {
	openers := []struct {
		name       string
		open       func(string, ...idem.Option) (*idem.Guard, error)
		cacheBytes int64
	}{{"uncached", idem.Open, -1}, {"cached", idem.Open, hotCacheBytes}, {"shared", idem.OpenShared, hotCacheBytes}}
	for _, size := range []struct{ keys, bytes int }{{20_000, 200}, {300_000, 200}, {5_000, 20_000}} {
		b.Run(fmt.Sprintf("keys=%d/bytes=%d", size.keys, size.bytes), func(b *testing.B) {
			load := hotLoad{result: make([]byte, size.bytes)}
			path := filepath.Join(b.TempDir(), "idem.db")
			g, err := idem.Open(path)
			require.NoError(b, err)
			load.keys = completeKeys(b, g, size.keys, nil, load.work)
			require.NoError(b, g.Close())
			for _, o := range openers {
				b.Run(o.name, func(b *testing.B) {
					g, err := o.open(path, idem.WithBolt(idem.BoltConfig{CacheBytes: o.cacheBytes}))
					require.NoError(b, err)
					load.measure(b, g)
					require.NoError(b, g.Close())
				})
			}
		})
	}
}

const hotCacheBytes = 32 << 20

// hotLoad is the workload of BenchmarkHotKeys on one file.
type hotLoad struct {
	keys    []idem.Key
	result  []byte
	written int64
}

func (l *hotLoad) work(context.Context, *idem.Attempt) ([]byte, error) { return l.result, nil }

func (l *hotLoad) measure(b *testing.B, g *idem.Guard) {
	zipf := rand.NewZipf(rand.New(rand.NewPCG(1, uint64(l.written))), 1.01, 1, uint64(len(l.keys)-1))
	ranks := make([]uint64, 2*b.N)
	for i := range ranks {
		ranks[i] = zipf.Uint64()
	}
	before := l.replay(b, g, ranks[:b.N])
	b.ResetTimer()
	after := l.replay(b, g, ranks[b.N:])
	b.StopTimer()
	b.ReportMetric(100*float64(after-before)/float64(b.N), "%hits")

	const recordOverhead = 600
	ideal, err := simplelru.NewLRU[uint64, bool](hotCacheBytes/(recordOverhead+len(l.result)), nil)
	require.NoError(b, err)
	hits := 0
	for i, rank := range ranks {
		if ideal.Contains(rank) && i >= b.N {
			hits++
		}
		ideal.Add(rank, true)
	}
	b.ReportMetric(100*float64(hits)/float64(b.N), "%ideal")
}

// replay returns the hits of the store so far.
func (l *hotLoad) replay(b *testing.B, g *idem.Guard, ranks []uint64) int64 {
	ctx := b.Context()
	for i, rank := range ranks {
		if res, err := idem.Do(ctx, g, l.keys[rank], nil, l.work); err != nil || !res.Replayed {
			b.Fatal(res.Replayed, err)
		}
		if i%100 == 0 {
			l.written++
			_, err := idem.Do(ctx, g, benchKey(-l.written), nil, l.work)
			require.NoError(b, err)
		}
	}
	info, err := g.Store().(capability.Informer).Info(ctx)
	require.NoError(b, err)
	return info.CacheHits
}

// TestRepeatFromCacheAllocates guards the cheapest and most frequent answer.
func TestRepeatFromCacheAllocates(t *testing.T) {
	g, err := idem.Open(filepath.Join(t.TempDir(), "idem.db"))
	require.NoError(t, err)
	defer func() { require.NoError(t, g.Close()) }()
	ctx, key := t.Context(), benchKey(1)
	var failed error
	repeat := func() {
		if _, err := idem.Do(ctx, g, key, nil, benchWork); err != nil {
			failed = err
		}
	}
	repeat()
	require.LessOrEqual(t, testing.AllocsPerRun(100, repeat), 1.0)
	require.NoError(t, failed)
}

var orderRow = []byte(`{"sku":"a-1","n":1,"customer":"c-1042","state":"placed"}`)

// BenchmarkDoTx writes a row and an event with the record.
func BenchmarkDoTx(b *testing.B) {
	for _, n := range []int{1, 32} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			g := openTxGuard(b)
			shared(b, n, func(i int64) error {
				id := fmt.Sprint(i)
				_, err := idem.DoTx(context.Background(), g, txKey(id), nil, func(_ context.Context, tx *idem.Tx) (string, error) {
					if err := tx.Bucket("orders").Put([]byte(id), orderRow); err != nil {
						return "", err
					}
					return id, tx.Bucket("events").Append(orderRow)
				})
				return err
			})
		})
	}
}

// BenchmarkBoltUpdate does by hand what DoTx does. Concurrent callers share commits in both.
func BenchmarkBoltUpdate(b *testing.B) {
	for _, n := range []int{1, 32} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			db := benchBolt(b, n)
			write := db.Update
			if n > 1 {
				write = db.Batch
			}
			shared(b, n, func(i int64) error { return plainOrder(write, fmt.Sprint(i)) })
		})
	}
}

func plainOrder(write func(func(*bolt.Tx) error) error, id string) error {
	return write(func(tx *bolt.Tx) error {
		for _, name := range []string{"records", "orders", "events"} {
			bucket, err := tx.CreateBucketIfNotExists([]byte(name))
			if err != nil {
				return err
			}
			if name == "records" && bucket.Get([]byte(id)) != nil {
				return nil
			}
			if err := bucket.Put([]byte(id), orderRow); err != nil {
				return err
			}
		}
		return nil
	})
}

// TestDoTxSlowFunction: a function that takes its time keeps nobody else waiting.
func TestDoTxSlowFunction(t *testing.T) {
	t.Parallel()
	g := openTxGuard(t)
	entered, release, done := make(chan struct{}), make(chan struct{}), make(chan error)
	go func() {
		_, err := idem.DoTx(t.Context(), g, txKey("slow"), nil, func(_ context.Context, tx *idem.Tx) (int, error) {
			_, err := tx.Bucket("b").Get([]byte("k"))
			close(entered)
			<-release
			return 0, errors.Join(err, tx.Bucket("b").Put([]byte("k"), nil))
		})
		done <- err
	}()
	<-entered
	defer func() {
		close(release)
		require.NoError(t, <-done)
	}()
	for n := range 100 { // enough to start the journal
		_, err := idem.Do(t.Context(), g, txKey(fmt.Sprint(n)), nil, func(context.Context, *idem.Attempt) (int, error) { return 0, nil })
		require.NoError(t, err)
	}
}

func openTxGuard(t testing.TB) *idem.Guard {
	g, err := idem.Open(t.TempDir() + "/tx.db")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	return g
}

func txKey(id string) idem.Key { return idem.Key{Scope: "order", ID: id} }
