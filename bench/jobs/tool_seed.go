//go:build linux

package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/idembolt/idem/bench/internal/aged"
)

// seed returns a program's store with the done items of a case, or "" if there are none.
func (b *bench) seed(ctx context.Context, c toolCase, program string) (string, error) {
	if c.done == 0 {
		return "", nil
	}
	dir := b.path(fmt.Sprintf("%s-seed-%t", program, c.aged), c.done)
	path := filepath.Join(dir, "store")
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return "", err
	}
	seeder := tool{program, program, []string{"shared", "run"}}
	if program == sqliteTool {
		seeder.args = []string{"run"}
	}
	if !c.aged {
		_, err := b.runTool(ctx, dir, toolCase{fresh: c.done, workers: 128}, seeder, nil)
		return path, err
	}
	// The old ids sort among those of the list, and the results are as long as the new ones.
	old := aged.New("upload", c.done)
	old.ID = func(n int) string { return fmt.Sprintf("photos/%d/IMG_%07d.png", 2000+n%27, int64(n)*7919%10000019) }
	old.Template.Value = fmt.Appendf(nil, "%q", "https://example.com/"+old.ID(0))
	if program != sqliteTool {
		return path, errors.Join(old.Write(ctx, path), aged.Merge(ctx, path))
	}
	if _, err := b.runTool(ctx, dir, toolCase{workers: 1}, seeder, nil); err != nil { // creates the table
		return "", err
	}
	return path, insertItems(ctx, path, old)
}

// insertItems adds records to the table of testdata/sqlite, from the oldest.
func insertItems(ctx context.Context, path string, old aged.Store) (err error) {
	db, err := sql.Open("sqlite3", path+"?_cache_size=-262144")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	for n := range old.Records {
		rec := old.Record(n)
		_, err := tx.ExecContext(ctx, "insert into item values (?, ?, ?)", rec.Key.ID, string(rec.Value), rec.CreatedAt.Unix())
		if err != nil {
			return errors.Join(err, tx.Rollback())
		}
	}
	return tx.Commit()
}
