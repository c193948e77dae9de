package stored

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// batchScript logs its arguments. While the store is being written, it fails for the item "failed"
// and is killed for the item "killed".
const batchScript = `printf '%s\n' "$*" >>ran
case $1:$EFFECT in failed:original) exit 3;; killed:original) kill -9 $$;; esac`

// Batches returns the cases of idemctl each that work on every store. program is idemctl or
// idemctl-cluster, and db is the value of its flag --db.
func Batches(program, db string) Cases {
	const csv = "id,name\na,Ada\nfailed,Grace\n007,\"Turing, Alan\"\n"
	const jsonl = `{"id":"a","n":1.0}` + "\n" + `{"id":"failed","n":9007199254740993}` + "\n"
	rows := func(format string) []string { return []string{"--format", format, "--key", "{id}"} }
	cases := Cases{
		"batch-awaited-flush":     func(r *Run) { awaitedFlush(r, program, db) },
		"batch-backoff":           func(r *Run) { waitingBatch(r, program, db) },
		"batch-edited-input":      func(r *Run) { editedInput(r, program, db) },
		"batch-remembered-inputs": func(r *Run) { rememberedInputs(r, program, db) },
	}
	for name, b := range map[string]batch{
		"completed": {list: "a\nb c\n", args: []string{"{}"}, first: []string{"a", "b c"}},
		"appended":  {list: "a\nfailed\n", first: []string{"a", "failed"}, rest: []string{"failed"}},
		"stopped": {
			list: "a\nfailed\nb\n", flags: []string{"--fail-fast"},
			first: []string{"a", "failed"}, rest: []string{"failed", "b"},
		},
		"limited": {
			list: "a\nb\nc\n", firstFlags: []string{"--limit", "1"},
			first: []string{"a"}, rest: []string{"b", "c"},
		},
		"marked-done": {list: "a\nb\n", firstFlags: []string{"--mark-done"}},
		"final-failure": {
			list: "a\nfailed\n", flags: []string{"--on-failure", "replay"},
			first: []string{"a", "failed"},
		},
		"interrupted": {
			list: "a\nkilled\nb\n", firstFlags: []string{"--fail-fast"},
			first: []string{"a", "killed"}, rest: []string{"b"},
		},
		"rerun": {
			list: "a\nkilled\n", flags: []string{"--on-interrupted", "rerun"},
			first: []string{"a", "killed"}, rest: []string{"killed"},
		},
		"not-utf8": {
			list: latin1Name + "\x00a\nb\x00failed\x00", flags: []string{"--null"},
			first: []string{latin1Name, "a", "b", "failed"}, rest: []string{"failed"},
		},
		"placeholders": {
			list: "dir/a.txt\nfailed\n", args: []string{"{}", "{/.}", "{#}"},
			first: []string{"dir/a.txt a 1", "failed failed 2"}, rest: []string{"failed failed 2"},
		},
		"own-placeholder": {
			list: "a\nfailed\n", flags: []string{"-I", "@@"}, args: []string{"@@", "{.}"},
			first: []string{"a {.}", "failed {.}"}, rest: []string{"failed {.}"},
		},
		"combined": {
			list: "a\nb\n", flags: []string{"--file", "list"}, firstFlags: []string{"--limit", "3"},
			args: []string{"{1}", "{2}"}, first: []string{"a a", "a b", "b a"}, rest: []string{"b b"},
		},
		"inputs": {
			list: "a\nfailed\n", flags: []string{"--input", "list"},
			first: []string{"a", "failed"}, rest: []string{"failed"},
		},
		"csv": {
			list: csv, flags: rows("csv"), args: []string{"{id}", "{name}"},
			first: []string{"a Ada", "failed Grace", "007 Turing, Alan"}, rest: []string{"failed Grace"},
		},
		"jsonl": {
			list: jsonl, flags: rows("jsonl"), args: []string{"{id}"},
			first: []string{"a", "failed"}, rest: []string{"failed"},
		},
	} {
		cases["batch-"+name] = func(r *Run) { b.run(r, program, db) }
	}
	return cases
}

// batch is a call of idemctl each, with the lines that batchScript must log.
type batch struct {
	list        string
	flags, args []string
	firstFlags  []string      // only the call that writes the store has them
	first, rest []string      // logged by that call, and by the first retry
	age         time.Duration // of the list's file when the call starts
}

func (b batch) run(r *Run, program, db string) {
	work := &effects{run: r}
	call := func(flags ...string) {
		work.done = b.call(r, program, slices.Concat([]string{"each", "--db", db}, b.flags, flags))
	}
	if r.Writing {
		call(b.firstFlags...)
		work.expect(b.first...)
		return
	}
	call()
	work.expect(b.rest...)
	call()
	work.expect()
}

// waitingBatch leaves an item that has failed often enough to wait for most of a day.
func waitingBatch(r *Run, program, db string) {
	b, work := batch{list: "a\nfailed\n"}, &effects{run: r}
	call := func(flags ...string) { work.done = b.call(r, program, append([]string{"each", "--db", db}, flags...)) }
	if r.Writing {
		for range failuresForADay - 1 {
			call()
		}
		call("--backoff", "24h")
		work.expect("failed")
		return
	}
	call("--backoff", "24h")
	work.expect()
	call()
	work.expect("failed")
}

// rememberedInputs stores the hash of an --input file. No replay has that file's inode and times,
// so it must compare the content: the same one is skipped, and another of the same size is a change.
func rememberedInputs(r *Run, program, db string) {
	work, args := &effects{run: r}, []string{"each", "--db", db, "--input", "list", "--on-change", "rerun"}
	if r.Writing {
		work.done = batch{list: "a\nb\n", age: 3 * time.Second}.call(r, program, args) // a newer file is not remembered
		work.expect("a", "b")
	}
	expect(r, "records that remember inputs", countRemembering(r, program, db), 2)
	if r.Writing {
		return
	}
	work.done = batch{list: "a\nb\n"}.call(r, program, args)
	work.expect()
	work.done = batch{list: "b\na\n"}.call(r, program, args)
	work.expect("b", "a")
}

// countRemembering returns how many records of the case's scope have the hashes of inputs.
func countRemembering(r *Run, program, db string) (count int) {
	export, err := exec.CommandContext(r.Context(), program, "export", "--db", db, "--scope", r.Key.ID).Output()
	Check(r.T, err)
	for line := range bytes.Lines(export) {
		var record struct{ Stored []byte }
		Check(r.T, json.Unmarshal(line, &record))
		if bytes.Contains(record.Stored, []byte(`"inputs":[`)) {
			count++
		}
	}
	return count
}

// call observes the exit code, and returns the logged lines.
func (b batch) call(r *Run, program string, args []string) []string {
	dir := r.TempDir()
	log := filepath.Join(dir, "ran")
	Check(r.T, os.WriteFile(log, nil, 0o600))
	Check(r.T, os.WriteFile(filepath.Join(dir, "list"), []byte(b.list), 0o600))
	time.Sleep(b.age)
	args = append(args, "--scope", r.Key.ID, "--file", "list", "--", "sh", "-c", batchScript, "sh")
	cmd := exec.CommandContext(r.Context(), program, append(args, b.args...)...)
	cmd.Dir, cmd.Env = dir, []string{"PATH=" + os.Getenv("PATH"), "EFFECT=" + r.Effect()}
	out, err := cmd.CombinedOutput()
	if !errors.As(err, new(*exec.ExitError)) {
		Check(r.T, err)
	}
	r.Logf("%s", out)
	r.Observe("exit code:", cmd.ProcessState.ExitCode())
	lines, err := os.ReadFile(log)
	Check(r.T, err)
	return strings.FieldsFunc(string(lines), func(c rune) bool { return c == '\n' })
}
