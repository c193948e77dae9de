//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

// task is the same maintenance for idemctl and for the sqlite3 CLI.
type task struct {
	name string
	on   pair     // zero for a new store
	args string   // of idemctl
	sql  []string // the arguments of sqlite3
}

func tasks(results, outputs pair) []task {
	const (
		listing = "select key, status, created_at, expires_at, length(body) from records order by key"
		export  = `select json_object('key', key, 'status', status, 'created_at', created_at, 'expires_at', expires_at, 'body', cast(body as text))
			from records order by key`
		summary = "select status, count(*), sum(length(body)), min(created_at), min(expires_at) from records group by status"
		extend  = "update records set expires_at = unixepoch() + 800*86400"
	)
	purge := func(where string) []string {
		return []string{"begin", "delete from outputs where " + where, "delete from records where " + where, "commit"}
	}
	return []task{
		{"get", results, "get " + scope + "/" + item(1), []string{"select * from records where key = '" + item(1) + "'"}},
		{"ls, first page", results, "ls", []string{listing + " limit 100"}},
		{"ls, all as JSON", results, "ls --limit 0 -o json", []string{".mode json", listing}},
		{"stats", results, "stats", []string{summary}},
		{"check", results, "check", []string{"pragma integrity_check"}},
		{"export", results, "export out.jsonl", []string{".once out.jsonl", export}},
		{"import", pair{}, "import ../results.csv --scope " + scope, []string{schema, ".import --csv --skip 1 ../results.csv records"}},
		{"import, an export", pair{}, "import ../results.jsonl", []string{".read ../results.sql"}},
		{"snapshot", results, "snapshot copy", []string{".backup copy", ".open copy", sqliteMemory, "pragma integrity_check"}},
		{"compact", results, "compact", []string{"vacuum"}},
		{"extend", results, "extend --retention 800d --yes --scope " + scope, []string{extend}},
		{"each --keep-listed", results, "each --keep-listed --retention 800d -a ../list --scope " + scope + " -- false {}",
			[]string{"create temp table list(key text)", ".import ../list list", extend + " where key in list"}},
		{"purge, one output", outputs, "purge --yes " + scope + "/k0", purge("key = 'k0'")},
		{"purge, a tenth", outputs, "purge --yes --match *0", purge("key glob '*0'")},
	}
}

// maintenance prints the CPU time of idemctl's commands as a multiple of the sqlite3 CLI's, and their peak memory.
func (b *bench) maintenance(ctx context.Context, records int) error {
	if !installed("sqlite3") || !installed("time") {
		return nil
	}
	results, outputs, err := b.pairs(ctx, records)
	if err != nil {
		return err
	}
	fmt.Printf("maintenance of %d records, CPU time\n", records)
	for _, t := range tasks(results, outputs) {
		if err := b.compareCPU(ctx, t); err != nil {
			return fmt.Errorf("%s: %w", t.name, err)
		}
	}
	return nil
}

func (b *bench) compareCPU(ctx context.Context, t task) error {
	idemctl := append([]string{b.idemctl, "--db", "store"}, strings.Fields(t.args)...)
	sqlite := sqliteCommand("store", t.sql...)
	// Memory has a separate run, because GNU time would add to the CPU time of a short command.
	if _, err := b.cpuOnCopy(ctx, t.on.idem, append([]string{"time", "-f", "%M KiB", "-o", b.path("peak")}, idemctl...)); err != nil {
		return err
	}
	peak, err := os.ReadFile(b.path("peak"))
	if err != nil {
		return err
	}
	var seconds, ratios []float64
	for range b.rounds {
		theirs, err := b.cpuOnCopy(ctx, t.on.sqlite, sqlite)
		if err != nil {
			return err
		}
		ours, err := b.cpuOnCopy(ctx, t.on.idem, idemctl)
		if err != nil {
			return err
		}
		seconds, ratios = append(seconds, ours.Seconds()), append(ratios, ours.Seconds()/theirs.Seconds())
	}
	fmt.Printf("  %-20s %7.3f s   idem ÷ SQLite: %4.1f (%.1f–%.1f), %s", t.name, median(seconds), median(ratios), slices.Min(ratios), slices.Max(ratios), peak)
	return nil
}

// cpuOnCopy returns the CPU time of a command in a new directory, where "store" is a synced copy of original, unless that is "".
func (b *bench) cpuOnCopy(ctx context.Context, original string, args []string) (time.Duration, error) {
	dir := b.path("task")
	if err := os.Mkdir(dir, 0o700); err != nil {
		return 0, err
	}
	if original != "" {
		if _, err := output(ctx, dir, "sh", "-c", `cp "$0" store && sync store`, original); err != nil {
			return 0, err
		}
	}
	var messages strings.Builder
	cmd := command(ctx, dir, args...)
	cmd.Stderr = &messages
	if err := cmd.Run(); err != nil {
		return 0, fmt.Errorf("%s: %w\n%.2000s", cmd, err, &messages)
	}
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), os.RemoveAll(dir)
}
