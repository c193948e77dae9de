//go:build linux

package main

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	_ "github.com/mattn/go-sqlite3" // the driver

	"github.com/idembolt/idem"
)

// sharerEnv makes the program one of the processes that share a file.
const sharerEnv = "BENCH_SHARER"

// hotCalls is how often a hot key is replayed for each key of the other works.
const hotCalls = 20

// shared times whole processes, including opening and closing. Replays come from new processes, so a cache helps only with the hot key.
// Each round has its own keys, except that "recurring" always replays those of the first.
func (b *bench) shared(ctx context.Context, keys int) error {
	for _, processes := range []int{1, 4} {
		for _, work := range []string{"new", "replayed", "recurring", "hot"} {
			calls := keys
			if work == "hot" {
				calls *= hotCalls
			}
			var contenders []contender
			for _, store := range []string{"idem", "sqlite", "counting"} {
				sharer := func(first, count int) error {
					return runSharer(ctx, store, b.path(store, processes, keys), first, count, work)
				}
				if err := sharer(-1, 1); err != nil { // creates the file
					return err
				}
				contenders = append(contenders, contender{store, processes * calls, func(round int) error {
					if work == "recurring" {
						round = 0
					}
					return concurrently(processes, func(p int) error { return sharer((round*processes+p)*keys, calls) })
				}})
			}
			if err := compare(fmt.Sprintf("shared file, %d × %d %s keys", processes, calls, work), b.rounds, contenders...); err != nil {
				return err
			}
		}
	}
	return nil
}

// runSharer runs share in a new process.
func runSharer(ctx context.Context, store, path string, first, count int, work string) error {
	cmd := command(ctx, "", "/proc/self/exe")
	cmd.Env = append(cmd.Env, fmt.Sprintf("%s=%s %q %d %d %s", sharerEnv, store, path, first, count, work))
	_, err := finish(cmd)
	return err
}

func concurrently(n int, work func(int) error) error {
	errs := make([]error, n)
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() { errs[i] = work(i) })
	}
	all.Wait()
	return errors.Join(errs...)
}

// once stores result under a new key, or returns the stored result.
type once func(key string, result []byte) (stored []byte, isNew bool, err error)

var sharedStores = map[string]func(path string) (once, io.Closer, error){
	"idem":     openIdem,
	"sqlite":   func(path string) (once, io.Closer, error) { return openSQLite(path) },
	"counting": openCountingSQLite,
}

func share(task string) (err error) {
	var (
		store, path, work string
		first, count      int
	)
	if _, err := fmt.Sscanf(task, "%s %q %d %d %s", &store, &path, &first, &count, &work); err != nil {
		return err
	}
	do, file, err := sharedStores[store](path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	result := make([]byte, 400)
	_, _ = rand.NewChaCha8([32]byte{}).Read(result) // Every process gets the same random bytes.
	key := item(first)
	for n := range count {
		if work != "hot" {
			key = item(first + n)
		}
		copy(result, key)
		stored, isNew, err := do(key, result)
		if err != nil {
			return err
		}
		if isNew != (work == "new") || !bytes.Equal(stored, result) {
			return fmt.Errorf("key %s: unexpected result (new: %t)", key, isNew)
		}
	}
	return nil
}

func openIdem(path string) (once, io.Closer, error) {
	g, err := idem.OpenShared(path)
	return func(key string, result []byte) ([]byte, bool, error) {
		r, err := idem.Do(context.Background(), g, idem.Key{Scope: scope, ID: key}, nil,
			func(context.Context, *idem.Attempt) ([]byte, error) { return result, nil })
		return r.Value, !r.Replayed, err
	}, g, err
}

// openSQLite reads before it claims, so a replay takes no write lock. It caches 32 MiB like idem.
// Its rows are too large for WITHOUT ROWID.
func openSQLite(path string) (once, *sql.DB, error) {
	db, err := sql.Open("sqlite3", "file:"+path+"?_journal_mode=WAL&_synchronous=FULL&_mutex=no&_cache_size=-32768&_busy_timeout=600000")
	if err != nil {
		return nil, nil, err
	}
	db.SetMaxOpenConns(1)
	_, err = db.Exec("CREATE TABLE IF NOT EXISTS records (key TEXT PRIMARY KEY, claim BLOB, result BLOB)")
	prepare := func(query string) (stmt *sql.Stmt) {
		if err == nil {
			stmt, err = db.Prepare(query)
		}
		return stmt
	}
	read := prepare("SELECT result FROM records WHERE key = ?")
	claim := prepare("INSERT INTO records (key, claim) VALUES (?, randomblob(120))")
	complete := prepare("UPDATE records SET claim = NULL, result = ? WHERE key = ?")
	if err != nil {
		return nil, nil, errors.Join(err, db.Close())
	}
	return func(key string, result []byte) (stored []byte, isNew bool, err error) {
		if err := read.QueryRow(key).Scan(&stored); !errors.Is(err, sql.ErrNoRows) {
			return stored, false, err
		}
		if _, err = claim.Exec(key); err == nil {
			_, err = complete.Exec(result, key)
		}
		return result, true, err
	}, db, nil
}

// replayCounts are kept in memory and saved by Close in one transaction, as idem does.
type replayCounts struct {
	db   *sql.DB
	keys map[string]int
}

// openCountingSQLite is openSQLite with the number of replays of each key, and the time of the last one.
func openCountingSQLite(path string) (once, io.Closer, error) {
	do, db, err := openSQLite(path)
	if err != nil {
		return nil, nil, err
	}
	if _, err := db.Exec("CREATE TABLE IF NOT EXISTS replays (key TEXT PRIMARY KEY, count INTEGER, last INTEGER) WITHOUT ROWID"); err != nil {
		return nil, nil, errors.Join(err, db.Close())
	}
	counts := replayCounts{db, make(map[string]int)}
	return func(key string, result []byte) ([]byte, bool, error) {
		stored, isNew, err := do(key, result)
		if !isNew {
			counts.keys[key]++
		}
		return stored, isNew, err
	}, counts, nil
}

func (c replayCounts) Close() (err error) {
	defer func() { err = errors.Join(err, c.db.Close()) }()
	if _, err := c.db.Exec("PRAGMA synchronous = NORMAL"); err != nil { // idem does not sync its counts either
		return err
	}
	tx, err := c.db.Begin()
	if err != nil {
		return err
	}
	add, err := tx.Prepare("INSERT INTO replays VALUES (?1, ?2, ?3) ON CONFLICT DO UPDATE SET count = count + ?2, last = ?3")
	if err != nil {
		return errors.Join(err, tx.Rollback())
	}
	now := time.Now().UnixMicro()
	for _, key := range slices.Sorted(maps.Keys(c.keys)) { // A B-tree is fastest in key order.
		_, err = add.Exec(key, c.keys[key], now)
		if err != nil {
			return errors.Join(err, tx.Rollback())
		}
	}
	return tx.Commit()
}
