package idemnats_test

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/outbox"
)

// TestInstalledServer runs the README's program on a backlog with poison messages, and kills the server meanwhile.
func TestInstalledServer(t *testing.T) {
	if os.Getenv("IDEM_BROKERS") != "1" {
		t.Skip("this test needs nats-server: run the stage `brokers` of .ci/full, or set IDEM_BROKERS=1")
	}
	binary := buildReadmeProgram(t)
	for name, failedReconnects := range map[string]int{"short outage": 1, "long outage": nats.DefaultMaxReconnect + 1} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server, dir := newInstalledServer(t), t.TempDir()
			valid, poison := appendBacklog(t, dir)
			valid["o-17-placed"] = "120" // the program's own event

			program := startProgram(t, binary, dir, server.address())
			program.readUntil(t, 100) // the rest of its output exceeds a pipe's buffer, so it cannot finish before the kill
			server.kill()
			server.rejectConnections(t, failedReconnects)
			server.start(t)
			program.readUntil(t, len(valid)+len(poison))
			js := server.observer(t)
			awaitAcknowledgements(t, js)
			program.interrupt(t)

			for id := range valid {
				require.Equal(t, 1, program.handled[id], id)
			}
			require.Equal(t, valid, storedBills(t, dir))
			require.Equal(t, poison, storedDeadLetters(t, js))
		})
	}
}

// buildReadmeProgram builds the example without its embedded server. TestReadmeProgram compares main.go with the README.
func buildReadmeProgram(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	binary, overlay := filepath.Join(dir, "example"), filepath.Join(dir, "overlay.json")
	require.NoError(t, os.WriteFile(overlay, []byte(`{"Replace": {"example/server.go": "testdata/server.go"}}`), 0o600))
	out, err := exec.CommandContext(t.Context(), "go", "build", "-overlay", overlay, "-o", binary, "./example").CombinedOutput()
	require.NoError(t, err, "%s", out)
	return binary
}

// readmeProgram is a running process of the README's program.
type readmeProgram struct {
	process *exec.Cmd
	output  *bufio.Scanner
	handled map[string]int // for each delivered ID, how often its handler has committed
}

func startProgram(t *testing.T, binary, dir, address string) *readmeProgram {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*hangLimit) // it also runs during the outage
	t.Cleanup(cancel)
	process := exec.CommandContext(ctx, binary, address)
	process.Dir, process.Stderr = dir, t.Output()
	stdout, err := process.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, process.Start())
	t.Cleanup(func() { _ = process.Wait() }) // after a failure
	return &readmeProgram{process: process, output: bufio.NewScanner(stdout), handled: map[string]int{}}
}

// readUntil reads the output until n different messages have been delivered.
func (p *readmeProgram) readUntil(t *testing.T, n int) {
	t.Helper()
	for len(p.handled) < n {
		require.True(t, p.output.Scan(), "the program ended after %d of %d messages", len(p.handled), n)
		p.count(p.output.Text())
	}
}

func (p *readmeProgram) count(line string) {
	id, outcome, _ := strings.Cut(line, " ")
	commits := p.handled[id]
	if outcome == "handled <nil>" {
		commits++
	}
	p.handled[id] = commits
}

func (p *readmeProgram) interrupt(t *testing.T) {
	t.Helper()
	require.NoError(t, p.process.Process.Signal(os.Interrupt))
	for p.output.Scan() {
		p.count(p.output.Text())
	}
	require.NoError(t, p.process.Wait())
}

func withStore(t *testing.T, dir string, use func(*idem.BoltStore) error) {
	t.Helper()
	guard, err := idem.Open(filepath.Join(dir, "orders.db"))
	require.NoError(t, err)
	defer func() { require.NoError(t, guard.Close()) }()
	store, err := guard.BoltStore()
	require.NoError(t, err)
	require.NoError(t, use(store))
}

// appendBacklog fills the program's outbox, and returns the payloads by ID. The events share an aggregate, which slows the relay, so
// that the kill interrupts it too.
func appendBacklog(t *testing.T, dir string) (valid, poison map[string]string) {
	t.Helper()
	valid, poison = map[string]string{}, map[string]string{}
	withStore(t, dir, func(store *idem.BoltStore) error {
		events, err := outbox.New(store)
		require.NoError(t, err)
		return store.Update(t.Context(), func(tx *idem.Tx) error {
			for i := range 3000 {
				id, payload, group := fmt.Sprintf("backlog-event-%04d", i), strconv.Itoa(i), valid
				if i%300 == 0 {
					payload, group = "malformed", poison
				}
				group[id] = payload
				event := outbox.Event{ID: id, AggregateType: "order", AggregateID: "o-1", Type: "placed", Payload: []byte(payload)}
				if err := events.Append(tx, event); err != nil {
					return err
				}
			}
			return nil
		})
	})
	return valid, poison
}

// awaitAcknowledgements waits until the server will deliver nothing again, including the poison messages.
func awaitAcknowledgements(t *testing.T, js jetstream.JetStream) {
	t.Helper()
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		consumer, err := js.Consumer(t.Context(), "ORDERS", "billing")
		require.NoError(c, err)
		require.Zero(c, consumer.CachedInfo().NumPending, "undelivered messages")
		require.Zero(c, consumer.CachedInfo().NumAckPending, "unacknowledged messages")
	}, hangLimit, 100*time.Millisecond)
}

func storedBills(t *testing.T, dir string) map[string]string {
	t.Helper()
	bills := map[string]string{}
	withStore(t, dir, func(store *idem.BoltStore) error {
		return store.View(t.Context(), func(tx *idem.Tx) error {
			for bill, err := range tx.Bucket("bills").Range(nil, nil) {
				if err != nil {
					return err
				}
				bills[string(bill.Key)] = string(bill.Value)
			}
			return nil
		})
	})
	return bills
}

// storedDeadLetters returns the payloads by ID. A letter may be stored twice if the outage outlasts the stream's Duplicates window.
func storedDeadLetters(t *testing.T, js jetstream.JetStream) map[string]string {
	t.Helper()
	stream, err := js.Stream(t.Context(), "DEAD")
	require.NoError(t, err)
	letters := map[string]string{}
	for i := range stream.CachedInfo().State.Msgs {
		letter, err := stream.GetMsg(t.Context(), i+1)
		require.NoError(t, err)
		letters[letter.Header.Get(inbox.HeaderID)] = string(letter.Data)
	}
	return letters
}
