package tests

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/testkit/printed"
)

// lockHolder is a program that holds the file of its argument until its input
// ends. It prints a line once it does. With a second argument it serves its socket.
func lockHolder() {
	var options []idem.Option
	if len(os.Args) > 2 {
		options = append(options, admin.Socket(admin.Config{}))
	}
	s, err := idem.Open(os.Args[1], options...)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	fmt.Println("held")
	_, _ = io.Copy(io.Discard, os.Stdin)
	if err := s.Close(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// effect is a program that leaves a trace of every run: a line on its output and in
// the file of its first argument. Its exit code is the second, or 0; with "hang" it
// never ends.
func effect() {
	f, err := os.OpenFile(os.Args[1], os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err == nil {
		_, err = io.MultiWriter(f, os.Stdout).Write([]byte("did it\n"))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	if len(os.Args) > 2 {
		if os.Args[2] == "hang" {
			time.Sleep(time.Hour)
		}
		code, _ := strconv.Atoi(os.Args[2])
		os.Exit(code)
	}
}

// holdLock holds a file in another process until the script ends and sets
// HOLDER to its pid.
//
// With "socket" behind it commands can work through its socket.
//
//	holdlock FILE [socket]
func holdLock(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 1 || len(args) > 2 {
		ts.Fatalf("usage: holdlock FILE [socket]")
	}
	path, err := exec.LookPath("lockholder")
	ts.Check(err)
	holder := exec.Command(path, append([]string{ts.MkAbs(args[0])}, args[1:]...)...)
	stdin, err := holder.StdinPipe()
	ts.Check(err)
	stdout, err := holder.StdoutPipe()
	ts.Check(err)
	ts.Check(holder.Start())
	ts.Defer(func() {
		_ = stdin.Close()
		_ = holder.Wait()
	})
	line, err := bufio.NewReader(stdout).ReadString('\n')
	if err != nil || line != "held\n" {
		ts.Fatalf("the holder says %q: %v", line, err)
	}
	ts.Setenv("HOLDER", strconv.Itoa(holder.Process.Pid))
}

// serve runs a proxy on a store in the background, until the script ends. Nothing is behind it: the script uses the socket.
//
//	serve FILE
func serve(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: serve FILE")
	}
	path, err := exec.LookPath("idemctl")
	ts.Check(err)
	proxy := exec.Command(path, "proxy", "--db", ts.MkAbs(args[0]), "--listen", "127.0.0.1:0", "--to", "http://127.0.0.1:1", "--scope", "shop", "--credentials", "none")
	says, err := proxy.StderrPipe()
	ts.Check(err)
	ts.Check(proxy.Start())
	lines := bufio.NewScanner(says)
	ts.Defer(func() {
		_ = proxy.Process.Kill()
		for lines.Scan() {
		}
		_ = proxy.Wait()
	})
	for lines.Scan() {
		if strings.HasPrefix(lines.Text(), "idemctl: listening") {
			return
		}
	}
	ts.Fatalf("the proxy has ended")
}

// exitCode runs a program and fails unless it ends with the code. Its output is there for stdout and stderr.
//
//	exitcode CODE PROGRAM [ARG…]
func exitCode(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exitcode CODE PROGRAM [ARG…]")
	}
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	if got := runCode(ts, args[1:]); got != want {
		ts.Fatalf("exit code %d, want %d", got, want)
	}
}

// follow pastes a call of idemctl that the last program has printed into bash, and fails unless it
// ends with the code. Its output is there for stdout and stderr. A script that uses it begins with
// [!exec:bash] skip.
//
// COMMAND is a regular expression for the first words after the flags that name the store, and the
// first call that matches is taken. NAME=VALUE fills in a placeholder, and a FLAG is added. Bash
// reads both as they are. With -from, the call is taken from a file, such as a copy of stderr.
//
//	follow [-from FILE] CODE COMMAND [NAME=VALUE | FLAG]…
//
//	follow 0 purge --yes
//	follow 0 'resolve .* --retry' TEXT=checked
//	follow -from said 0 extend DURATION=90d '--scope mail' --yes
func follow(ts *testscript.TestScript, neg bool, args []string) {
	text := ts.ReadFile("stdout") + "\n" + ts.ReadFile("stderr")
	if len(args) > 1 && args[0] == "-from" {
		text, args = ts.ReadFile(args[1]), args[2:]
	}
	if neg || len(args) < 2 {
		ts.Fatalf("usage: follow [-from FILE] CODE COMMAND [NAME=VALUE | FLAG]…")
	}
	line := printed.Call(ts, text, args[1], args[2:]...)
	ts.Logf("%s", line)
	exitCode(ts, false, []string{args[0], "bash", "-c", line})
}

func runCode(ts *testscript.TestScript, args []string) int {
	err := ts.Exec(args[0], args[1:]...)
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		return exit.ExitCode()
	}
	ts.Check(err)
	return 0
}

// checkJSON fails unless the file is exactly one JSON document, and unless each
// member named has the value given, in JSON.
//
//	json FILE [MEMBER.MEMBER=VALUE…]
func checkJSON(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 1 {
		ts.Fatalf("usage: json FILE [MEMBER=VALUE…]")
	}
	var doc any
	if err := json.Unmarshal([]byte(ts.ReadFile(args[0])), &doc); err != nil {
		ts.Fatalf("%s: %v", args[0], err)
	}
	for _, claim := range args[1:] {
		path, want, _ := strings.Cut(claim, "=")
		got, err := json.Marshal(member(doc, strings.Split(path, ".")))
		ts.Check(err)
		if string(got) != want {
			ts.Fatalf("%s is %s, want %s", path, got, want)
		}
	}
}

// member walks into objects by name and into arrays by index.
func member(doc any, path []string) any {
	for _, step := range path {
		switch v := doc.(type) {
		case map[string]any:
			doc = v[step]
		case []any:
			i, err := strconv.Atoi(step)
			if err != nil || i >= len(v) {
				return nil
			}
			doc = v[i]
		default:
			return nil
		}
	}
	return doc
}

// checkJSONL fails unless every line of the file is a JSON object and there are
// as many as given.
//
//	jsonl FILE COUNT
func checkJSONL(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: jsonl FILE COUNT")
	}
	lines := strings.SplitAfter(ts.ReadFile(args[0]), "\n")
	lines = lines[:len(lines)-1] // what follows the last newline
	for i, line := range lines {
		var object map[string]any
		if err := json.Unmarshal([]byte(line), &object); err != nil {
			ts.Fatalf("%s:%d: %v", args[0], i+1, err)
		}
	}
	if want, err := strconv.Atoi(args[1]); err != nil || len(lines) != want {
		ts.Fatalf("%s has %d lines, want %s", args[0], len(lines), args[1])
	}
}

// damage puts garbage under a key of the records, which need not exist: as a Go
// string in quotes it may hold any byte.
//
//	damage FILE KEY
func damage(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: damage FILE KEY")
	}
	key := args[1]
	if strings.HasPrefix(key, `"`) {
		var err error
		key, err = strconv.Unquote(key)
		ts.Check(err)
	}
	ts.Check(damageRecord(ts.MkAbs(args[0]), key))
}

func damageRecord(path, key string) error {
	db, err := bolt.Open(path, 0o600, nil)
	if err != nil {
		return err
	}
	return errors.Join(db.Update(func(tx *bolt.Tx) error {
		records := tx.Bucket([]byte("idem.records"))
		size := cmp.Or(len(records.Get([]byte(key))), 40) // the same, so that the books stay right
		return records.Put([]byte(key), bytes.Repeat([]byte{1}, size))
	}), db.Close())
}
