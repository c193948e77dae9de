//go:build linux

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"

	"github.com/idembolt/idem/bench/internal/aged"
	"github.com/idembolt/idem/internal/convention/kind"
)

// pair has the paths of a file store and of a SQLite database with the same records.
type pair struct{ idem, sqlite string }

const schema = `create table records(key text primary key, status text, created_at int, expires_at int, body blob);
	create index expiry on records(expires_at);
	create table outputs(key text primary key, data blob)`

// sqliteMemory maps the file, as idemctl does, and caches 64 MiB, which is about its peak memory.
const sqliteMemory = "pragma mmap_size=2000000000; pragma cache_size=-65536"

func sqliteCommand(path string, statements ...string) []string {
	return append([]string{"sqlite3", "-bail", path, "pragma journal_mode=wal; pragma synchronous=full", sqliteMemory}, statements...)
}

// pairs makes stores of small results, whose ids it writes to the file "list" and which it exports, and stores of a hundredth as many large outputs.
func (b *bench) pairs(ctx context.Context, records int) (results, outputs pair, err error) {
	small := aged.New(scope, records)
	small.ID = item
	small.Template.Kind = kind.Imported // matches every command of each
	large := aged.New(scope, (records+99)/100)
	large.ID = func(n int) string { return "k" + strconv.Itoa(n) }
	large.OutputEvery = 1
	err = errors.Join(os.WriteFile(b.path("list"), list(records), 0o600), os.WriteFile(b.path("large"), large.Output(0), 0o600))
	if err != nil {
		return pair{}, pair{}, err
	}
	results, err = b.writePair(ctx, "results", small)
	if err != nil {
		return pair{}, pair{}, err
	}
	err = errors.Join(b.feed(ctx, nil, b.idemctl, "export", "--with-secret", "--db", results.idem, "results.jsonl"),
		b.feed(ctx, nil, sqliteCommand(results.sqlite, ".once results.sql", ".dump")...))
	if err != nil {
		return pair{}, pair{}, err
	}
	outputs, err = b.writePair(ctx, "outputs", large, "insert into outputs select key, readfile('large') from records")
	return results, outputs, err
}

// writePair loads SQLite from NAME.csv, which it leaves in place, and then runs the statements.
func (b *bench) writePair(ctx context.Context, name string, contents aged.Store, statements ...string) (pair, error) {
	p := pair{idem: b.path(name + ".db"), sqlite: b.path(name + ".sqlite")}
	if err := contents.Write(ctx, p.idem); err != nil {
		return pair{}, err
	}
	if err := aged.Merge(ctx, p.idem); err != nil {
		return pair{}, err
	}
	if err := writeCSV(b.path(name+".csv"), contents); err != nil {
		return pair{}, err
	}
	// The import stores text, whose length SQLite finds only by a scan.
	load := sqliteCommand(p.sqlite, schema, ".import --csv --skip 1 "+name+".csv records",
		"update records set body = cast(body as blob)")
	return p, b.feed(ctx, nil, append(load, statements...)...)
}

func writeCSV(path string, contents aged.Store) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	w := bufio.NewWriter(file) // Flush returns the first error
	_, _ = fmt.Fprintln(w, "key,status,created_at,expires_at,body")
	for n := range contents.Records {
		rec := contents.Record(n)
		_, _ = fmt.Fprintf(w, "%s,completed,%d,%d,%s\n", rec.Key.ID, rec.CreatedAt.Unix(), rec.ExpiresAt.Unix(), rec.Value)
	}
	return errors.Join(w.Flush(), file.Close())
}
