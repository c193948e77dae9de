//go:build unix

package admin_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/outbox"
)

// serviceEnv makes the test binary a service that appends and relays events, in the folder that it names. diesEnv says at
// which publish it dies.
const (
	serviceEnv = "ADMIN_TEST_SERVICE"
	diesEnv    = "ADMIN_TEST_DIES"
)

// eventsPerLife is how many events one life of the service appends.
const eventsPerLife = 300

// relayService runs until its standard input ends.
func relayService(dir string) error {
	dies, err := strconv.ParseInt(os.Getenv(diesEnv), 10, 64)
	if err != nil {
		return err
	}
	g, err := idem.Open(filepath.Join(dir, "idem.db"), admin.Socket(admin.Config{}))
	if err != nil {
		return err
	}
	store, err := g.BoltStore()
	if err != nil {
		return err
	}
	o, err := outbox.New(store)
	if err != nil {
		return err
	}
	broker, err := openBroker(dir)
	if err != nil {
		return err
	}
	relay, err := outbox.NewRelay(o, unreliable(broker, dies), outbox.WithMaxAttempts(2), outbox.WithBackoff(time.Millisecond, time.Millisecond))
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- relay.Run(ctx) }()
	for i := range eventsPerLife {
		id := fmt.Sprintf("%d-%d", os.Getpid(), i)
		if err := store.Update(ctx, func(tx *idem.Tx) error {
			return o.Append(tx, outbox.Event{ID: id, AggregateType: "order", AggregateID: strconv.Itoa(i % 7), Type: "Placed", Payload: []byte(id)})
		}); err != nil {
			return err
		}
		if _, err := fmt.Fprintln(broker, "appended", id); err != nil {
			return err
		}
	}
	fmt.Println("complete")
	_, _ = io.Copy(io.Discard, os.Stdin)
	stop()
	return errors.Join(<-ended, g.Close())
}

// openBroker opens the file that service and operator write lines to, each with one call.
func openBroker(dir string) (*os.File, error) {
	return os.OpenFile(filepath.Join(dir, "broker"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
}

// unreliable publishes to a broker that fails so often that some events are parked.
func unreliable(broker io.Writer, dies int64) func(context.Context, outbox.Event) error {
	var calls atomic.Int64
	return func(_ context.Context, e outbox.Event) error {
		if calls.Add(1) == dies {
			return errors.Join(syscall.Kill(os.Getpid(), syscall.SIGKILL), errors.New("cannot die"))
		}
		if rand.IntN(5) < 2 {
			return errors.New("no route")
		}
		_, err := fmt.Fprintln(broker, "published", e.ID, string(e.Payload))
		return err
	}
}

// life runs the service, and beside it an operator who retries and drops what is parked, until nothing is left to do or the
// service dies. It returns which events may have been dropped by a call that got no answer.
func life(t *testing.T, dir string, broker io.Writer, dies int64) (open []string) {
	t.Helper()
	service := exec.CommandContext(t.Context(), os.Args[0])
	service.Env = append(os.Environ(), serviceEnv+"="+dir, fmt.Sprintf("%s=%d", diesEnv, dies))
	end, err := service.StdinPipe()
	require.NoError(t, err)
	out, err := service.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, service.Start())
	var complete, gone atomic.Bool
	said := make(chan string, 1)
	go func() {
		lines := bufio.NewReader(out)
		line, _ := lines.ReadString('\n')
		complete.Store(line == "complete\n")
		rest, _ := io.ReadAll(lines)
		gone.Store(true)
		said <- strings.TrimPrefix(line, "complete\n") + string(rest)
	}()
	var client *admin.Client
	require.Eventually(t, func() bool {
		client, err = admin.Dial(t.Context(), filepath.Join(dir, "idem.db"))
		return err == nil || gone.Load()
	}, time.Minute, time.Millisecond)
	for done := false; err == nil && !done; {
		done = complete.Load()
		var parked admin.OutboxPage
		parked, err = client.OutboxEvents(t.Context(), admin.OutboxQuery{Parked: true, Limit: 10})
		for i := 0; err == nil && i < len(parked.Events); i++ {
			id := *parked.Events[i].ID
			if rand.IntN(2) == 0 {
				err = client.RetryEvent(t.Context(), "", id)
				continue
			}
			if err = client.DropEvent(t.Context(), "", id); err != nil {
				open = append(open, id)
				break
			}
			_, err = fmt.Fprintln(broker, "dropped", id)
		}
		if err == nil {
			var stats []admin.OutboxStats
			stats, err = client.OutboxStats(t.Context(), "")
			done = done && err == nil && stats[0].Waiting+stats[0].Parked == 0
		}
	}
	if dies > 0 {
		require.ErrorIs(t, err, admin.ErrUnreachable)
	} else {
		require.NoError(t, err)
	}
	require.NoError(t, end.Close())
	require.Empty(t, <-said)
	require.Equal(t, dies == 0, service.Wait() == nil)
	return open
}

// TestOperatorBesideARelay: while a service publishes, an operator retries and drops events through its socket. Each is
// published or dropped: none is lost, none changes its id, none comes back. Only a service that was killed publishes some twice.
func TestOperatorBesideARelay(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	for name, kills := range map[string]int{"alive": 0, "killed": 6} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := needs.SocketDir(t)
			broker, err := openBroker(dir)
			require.NoError(t, err)
			defer broker.Close()
			var open []string
			for range kills {
				open = append(open, life(t, dir, broker, 1+rand.Int64N(eventsPerLife))...)
			}
			open = append(open, life(t, dir, broker, 0)...)
			checkBroker(t, dir, kills > 0, open)
		})
	}
}

func checkBroker(t *testing.T, dir string, killed bool, open []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, "broker"))
	require.NoError(t, err)
	published, dropped, appended := make(map[string]int), make(map[string]bool), make(map[string]bool)
	for line := range strings.Lines(string(text)) {
		words := strings.Fields(line)
		switch id := words[1]; words[0] {
		case "appended":
			appended[id] = true
		case "published":
			require.Equal(t, id, words[2], "an event keeps its id")
			require.False(t, dropped[id], "%s was dropped", id)
			published[id]++
		case "dropped":
			dropped[id] = true
			require.True(t, killed || published[id] == 0, "%s was published", id)
		}
	}
	for id, times := range published {
		require.True(t, killed || times == 1, "%s was published %d times", id, times)
	}
	for id := range appended {
		require.True(t, published[id] > 0 || dropped[id] || slices.Contains(open, id), "%s is lost", id)
	}
	require.GreaterOrEqual(t, len(appended), eventsPerLife)
	require.NotEmpty(t, dropped)
}
