//go:build linux

package main

import (
	"context"
	"errors"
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

// These tasks rewrite the same records, so they are also compared with each other.
const (
	extendTask = "extend"
	eraseTask  = "purge --keep-keys"
)

func tasks(results, outputs pair) []task {
	const (
		columns = "select key, status, created_at, expires_at, length(body) from records "
		listing = columns + "order by key"
		export  = `select json_object('key', key, 'status', status, 'created_at', created_at, 'expires_at', expires_at, 'body', cast(body as text))
			from records order by key`
		// The limit keeps the bodies out of the sorter.
		summary = `select status, count(*), sum(size), min(created_at), min(expires_at)
			from (select status, length(body) size, created_at, expires_at from records limit -1) group by status`
		extend = "update records set expires_at = unixepoch() + 800*86400"
	)
	// The plus makes SQLite scan the table and sort the few rows, which beats a walk of the index.
	few := func(where string) []string { return []string{columns + "where " + where + " order by +key"} }
	purge := func(where string) []string {
		return []string{"begin", "delete from outputs where " + where, "delete from records where " + where, "commit"}
	}
	return []task{
		{"get", results, "get " + scope + "/" + item(1), []string{"select * from records where key = '" + item(1) + "'"}},
		{"ls, first page", results, "ls --limit 100", []string{listing + " limit 100"}},
		{"ls, all as JSON", results, "ls --limit 0 -o json", []string{".mode json", listing}},
		{"ls --since", results, "ls --limit 0 --since 1d", few("created_at > unixepoch() - 86400")},
		{"ls --state failed", results, "ls --state failed", few("status = 'failed'")},
		{"stats", results, "stats", []string{summary}},
		{"check", results, "check", []string{"pragma integrity_check"}},
		{"export", results, "export out.jsonl", []string{".once out.jsonl", export}},
		{"import", pair{}, "import ../results.csv --column body=body --scope " + scope, []string{schema, ".import --csv --skip 1 ../results.csv records"}},
		{"import, an export", pair{}, "import ../results.jsonl", []string{".read ../results.sql"}},
		{"snapshot", results, "snapshot copy", []string{".backup copy", ".open copy", sqliteMemory, "pragma integrity_check"}},
		{"compact", results, "compact", []string{"vacuum"}},
		{extendTask, results, "extend --retention 800d --yes --scope " + scope, []string{extend}},
		{"each --keep-listed", results, "each --keep-listed --retention 800d -a ../list --scope " + scope + " -- false {}",
			[]string{"create temp table list(key text)", ".import ../list list", extend + " where key in list"}},
		{"each --mark-pending", results, "each --mark-pending -a ../list --scope " + scope + " -- false {}",
			[]string{"create temp table list(key text)", ".import ../list list", "update records set status = 'pending', body = null where key in list"}},
		{"each --mark-done", pair{}, "each --mark-done -a ../list --scope " + scope + " -- false {}",
			[]string{schema, "create temp table list(key text)", ".import ../list list",
				"insert into records select key, 'completed', unixepoch(), unixepoch() + 30*86400, null from list order by key"}},
		{"purge, half", results, "purge --yes --older-than 182d", []string{"delete from records where created_at < unixepoch() - 182*86400"}},
		{eraseTask, results, "purge --keep-keys --yes --scope " + scope, []string{"update records set body = null", "vacuum"}},
		{"purge, one output", outputs, "purge --yes " + scope + "/k0", purge("key = 'k0'")},
		{"purge, a tenth", outputs, "purge --yes --match *0", purge("key glob '*0'")},
	}
}

// maintenance prints the CPU time of idemctl's commands as a multiple of the sqlite3 CLI's, and their peak memory. It then prints
// what they cost when the store is not cached.
func (b *bench) maintenance(ctx context.Context, records int) error {
	all, err := b.compareTasks(ctx, records, "on a file", direct)
	if err != nil || all == nil {
		return err
	}
	return b.coldMaintenance(ctx, all)
}

// compareTasks prints a row for each task, and returns the tasks. There are none if a program is missing.
func (b *bench) compareTasks(ctx context.Context, records int, title string, through route) ([]task, error) {
	if !installed("sqlite3") || !installed("time") {
		return nil, nil
	}
	results, outputs, err := b.pairs(ctx, records)
	if err != nil {
		return nil, err
	}
	fmt.Printf("maintenance of %d records %s, CPU time\n", records, title)
	all := tasks(results, outputs)
	seconds := map[string]float64{}
	for _, t := range all {
		seconds[t.name], err = b.compareCPU(ctx, t, through)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", t.name, err)
		}
	}
	fmt.Printf("  %s ÷ %s: %.2f\n", eraseTask, extendTask, seconds[eraseTask]/seconds[extendTask])
	return all, nil
}

func (b *bench) commands(t task) (idemctl, sqlite []string) {
	return append([]string{b.idemctl, "--db", "store"}, strings.Fields(t.args)...), sqliteCommand("store", t.sql...)
}

// compareCPU prints the row of a task, and returns idemctl's median in seconds.
func (b *bench) compareCPU(ctx context.Context, t task, through route) (float64, error) {
	idemctl, sqlite := b.commands(t)
	// Memory has a separate run, because GNU time would add to the CPU time of a short command.
	if _, err := b.costOnCopy(ctx, t.on.idem, through, append([]string{"time", "-f", "%M KiB", "-o", b.path("peak")}, idemctl...)); err != nil {
		return 0, err
	}
	peak, err := os.ReadFile(b.path("peak"))
	if err != nil {
		return 0, err
	}
	var seconds, ratios, walls []float64
	for range b.rounds {
		theirs, err := b.costOnCopy(ctx, t.on.sqlite, direct, sqlite)
		if err != nil {
			return 0, err
		}
		ours, err := b.costOnCopy(ctx, t.on.idem, through, idemctl)
		if err != nil {
			return 0, err
		}
		seconds, ratios = append(seconds, ours.cpu.Seconds()), append(ratios, ours.cpu.Seconds()/theirs.cpu.Seconds())
		walls = append(walls, ours.wall.Seconds()/theirs.wall.Seconds())
	}
	fmt.Printf("  %-20s %7.3f s   idem ÷ SQLite: %4.1f (%.1f–%.1f), in wall time %4.1f, %s",
		t.name, median(seconds), median(ratios), slices.Min(ratios), slices.Max(ratios), median(walls), peak)
	return median(seconds), nil
}

// cost is what a command has taken.
type cost struct{ cpu, wall time.Duration }

// route runs a command on the store in dir.
type route func(ctx context.Context, dir string, args []string) (cost, error)

// direct is the route of a command that opens the file itself.
func direct(ctx context.Context, dir string, args []string) (cost, error) {
	began := time.Now()
	ended, err := silently(ctx, dir, args)
	if err != nil {
		return cost{}, err
	}
	return cost{ended.UserTime() + ended.SystemTime(), time.Since(began)}, nil
}

// costOnCopy returns the cost of a command on a cached copy of a store.
func (b *bench) costOnCopy(ctx context.Context, original string, through route, args []string) (c cost, err error) {
	err = b.onCopy(ctx, original, func(dir string) (err error) {
		c, err = through(ctx, dir, args)
		return err
	})
	return c, err
}

// onCopy calls use with a new directory, where "store" is a synced copy of original, unless that is "".
func (b *bench) onCopy(ctx context.Context, original string, use func(dir string) error) error {
	dir := b.path("task")
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	if original != "" {
		if _, err := output(ctx, dir, "sh", "-c", `cp "$0" store && sync store`, original); err != nil {
			return err
		}
	}
	return errors.Join(use(dir), os.RemoveAll(dir))
}

// silently runs a command and discards its output.
func silently(ctx context.Context, dir string, args []string) (*os.ProcessState, error) {
	var messages strings.Builder
	cmd := command(ctx, dir, args...)
	cmd.Stderr = &messages
	if err := cmd.Run(); err != nil {
		return nil, fmt.Errorf("%s: %w\n%.2000s", cmd, err, &messages)
	}
	return cmd.ProcessState, nil
}
