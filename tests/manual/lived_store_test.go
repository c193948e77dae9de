//go:build linux

package manual_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/debounce"
	"github.com/idembolt/idem/fsm"
	"github.com/idembolt/idem/inbox"
	"github.com/idembolt/idem/lock"
	"github.com/idembolt/idem/outbox"
	"github.com/idembolt/idem/table"
	"github.com/idembolt/idem/token"
)

// A livedStore has one of everything for each round of work. Every piece of work logs its effect,
// which must have happened exactly once after all of it has been retried.
type livedStore struct {
	t        *testing.T
	dir, bin string
	effects  []string // of the service; the jobs append theirs to a file
	tokens   map[string]string
	fence    uint64
	merged   bool // the records come from a store with another secret
}

// livedEffects are those of one round.
var livedEffects = []string{
	"once", "large", "refused", "killed", "monthly", "boot", "watched", "listed", "periodic", "retried",
	"paid", "declined", "unknown", "first step", "second step", "row", "state", "used token", "unused token", "debounced",
	"sale", "message", "waiting event", "parked event",
}

// livedJobs ignores the exit codes, because some jobs are meant to fail. $FAULTS is set in the first call.
const livedJobs = `{
idemctl run --key "once$ROUND" -- ./effect once
idemctl run --key "large$ROUND" -- sh -c './effect large; seq 60000' >/dev/null
idemctl run --key "refused$ROUND" --on-failure replay -- sh -c './effect refused; false'
idemctl run --key "killed$ROUND" -- sh -c './effect killed; kill -9 $$'
idemctl run --key "monthly$ROUND" --once-per month -- ./effect monthly
idemctl run --key "boot$ROUND" --once-per boot -- ./effect boot
idemctl run --key "watched$ROUND" --on-change rerun -- ./effect watched
echo listed | idemctl each --scope "folder$ROUND" --keep-listed -- ./effect
echo periodic | idemctl each --scope "dump$ROUND" --once-per month -- ./effect
echo retried | idemctl each --scope "flaky$ROUND" -- sh -c '[ -z "$FAULTS" ] && ./effect "$1"' sh {}
true
}`

// noon is a zone in which no period ends during the tests.
var noon = fmt.Sprintf("Etc/GMT%+d", time.Now().UTC().Hour()-12)

func newLivedStore(t *testing.T, bin string) *livedStore {
	s := &livedStore{t: t, dir: t.TempDir(), bin: bin, tokens: map[string]string{}}
	s.shell("", `printf '#!/bin/sh\necho "$1 $ROUND" >>effects\n' >effect && chmod +x effect`)
	return s
}

func (s *livedStore) shell(round, script string, env ...string) {
	s.t.Helper()
	env = append(env, "PATH="+s.bin+":"+os.Getenv("PATH"), "IDEM_DB=idem.db", "ROUND="+round, "TZ="+noon)
	require.NoError(s.t, execute(s.t, "```sh\n"+script+"\n```", s.dir, env))
}

func (s *livedStore) serve(use func(*idem.Guard, *idem.BoltStore)) {
	g, err := idem.Open(filepath.Join(s.dir, "idem.db"))
	require.NoError(s.t, err)
	defer func() { require.NoError(s.t, g.Close()) }()
	file, err := g.BoltStore()
	require.NoError(s.t, err)
	use(g, file)
}

// work makes the calls of a round. The first time, some of them stop halfway.
func (s *livedStore) work(round string, first bool) {
	faults := "FAULTS="
	if first {
		faults += "1"
	}
	s.shell(round, livedJobs, faults)
	s.serve(func(g *idem.Guard, file *idem.BoltStore) {
		s.callFunctions(g, round, first)
		s.changeData(file, round)
		s.useTokens(file, round, first)
		s.transact(g, file, round)
		s.takeLock(g)
	})
}

func (s *livedStore) effectIf(happened bool, name, round string) {
	if happened {
		s.effects = append(s.effects, name+" "+round)
	}
}

func (s *livedStore) callFunctions(g *idem.Guard, round string, first bool) {
	fault := errors.New("the provider failed")
	for name, end := range map[string]struct{ returned, answered error }{
		"paid": {}, "declined": {idem.Permanent(fault), idem.ErrFailed}, "unknown": {idem.Unknown(fault), idem.ErrInterrupted},
	} {
		_, err := idem.Do(s.t.Context(), g, idem.Key{Scope: name, ID: round}, 42, func(context.Context, *idem.Attempt) (struct{}, error) {
			s.effectIf(true, name, round)
			return struct{}{}, end.returned
		})
		if s.merged {
			end.answered = idem.ErrMismatch
		}
		require.ErrorIs(s.t, err, end.answered)
	}
	_, err := idem.Do(s.t.Context(), g, idem.Key{Scope: "steps", ID: round}, 42, func(ctx context.Context, a *idem.Attempt) (struct{}, error) {
		for _, name := range []string{"first step", "second step"} {
			_, err := idem.Step(ctx, a, name, func(context.Context) (int, error) {
				s.effectIf(true, name, round)
				return 1, nil
			})
			require.NoError(s.t, err)
			if first {
				return struct{}{}, fault
			}
		}
		return struct{}{}, nil
	})
	require.Equal(s.t, first || s.merged, err != nil, err)
}

func (s *livedStore) changeData(file *idem.BoltStore, round string) {
	t, ctx := s.t, s.t.Context()
	users, err := table.New[string](file, "users", table.WithUnique("name", strings.ToLower))
	require.NoError(t, err)
	row, err := users.Insert(ctx, round, "user"+round)
	require.NoError(t, err)
	s.effectIf(!row.Existing, "row", round)
	_, err = users.Insert(ctx, "namesake", "user"+round)
	require.ErrorIs(t, err, table.ErrDuplicate)

	parcels, err := fsm.New(file, "parcels", fsm.Definition{Initial: "packed", Transitions: map[string][]string{"packed": {"sent"}, "sent": nil}})
	require.NoError(t, err)
	_, err = parcels.Start(ctx, round)
	require.NoError(t, err)
	sent, err := parcels.Fire(ctx, round, "sent", nil)
	require.NoError(t, err)
	s.effectIf(sent.Outcome == fsm.Applied, "state", round)

	reminders, err := debounce.New(file, "reminders", time.Hour)
	require.NoError(t, err)
	reminder, err := reminders.Allow(ctx, round)
	require.NoError(t, err)
	s.effectIf(reminder.Allowed, "debounced", round)
}

func (s *livedStore) useTokens(file *idem.BoltStore, round string, first bool) {
	forms, err := token.New(file, "forms", token.WithTTL(time.Hour))
	require.NoError(s.t, err)
	for name, submitted := range map[string]bool{"used token": true, "unused token": !first} {
		if first {
			issued, err := forms.Issue(s.t.Context(), "user")
			require.NoError(s.t, err)
			s.tokens[name+round] = issued.Value
		}
		if submitted {
			s.effectIf(forms.Consume(s.t.Context(), s.tokens[name+round], "user") == nil, name, round)
		}
	}
}

func (s *livedStore) takeLock(g *idem.Guard) {
	locks, err := lock.New(g, "locks")
	require.NoError(s.t, err)
	held, err := locks.TryLock(s.t.Context(), "printer")
	require.NoError(s.t, err)
	fence := held.Fence()
	require.NoError(s.t, held.Unlock(s.t.Context())) // first, because Close would wait for the lock
	require.Greater(s.t, fence, s.fence)
	s.fence = fence
}

// outboxes returns one whose events wait, and one whose events are parked.
func (s *livedStore) outboxes(file *idem.BoltStore) (waiting, parked *outbox.Outbox) {
	waiting, err := outbox.New(file)
	require.NoError(s.t, err)
	parked, err = outbox.New(file, outbox.WithBucket("mails"))
	require.NoError(s.t, err)
	return waiting, parked
}

// transact has its effects in the store itself.
func (s *livedStore) transact(g *idem.Guard, file *idem.BoltStore, round string) {
	waiting, parked := s.outboxes(file)
	_, err := idem.DoTx(s.t.Context(), g, idem.Key{Scope: "sales", ID: round}, nil, func(_ context.Context, tx *idem.Tx) (struct{}, error) {
		return struct{}{}, errors.Join(
			tx.Bucket("books").Append([]byte("sale "+round)),
			waiting.Append(tx, outbox.Event{AggregateType: "sale", AggregateID: round, Type: "waiting"}),
			parked.Append(tx, outbox.Event{AggregateType: "sale", AggregateID: round, Type: "parked"}))
	})
	require.NoError(s.t, err)
	s.drain(parked, errors.New("rejected"))

	messages, err := inbox.New(g, "shop")
	require.NoError(s.t, err)
	_, err = messages.Handle(s.t.Context(), round, func(_ context.Context, tx *idem.Tx) error {
		return tx.Bucket("books").Append([]byte("message " + round))
	})
	require.NoError(s.t, err)
}

// drain relays the waiting events to a receiver with this answer, and returns those that it got.
func (s *livedStore) drain(events *outbox.Outbox, answer error) (received []string) {
	var mu sync.Mutex
	relay, err := outbox.NewRelay(events, func(_ context.Context, e outbox.Event) error {
		mu.Lock()
		defer mu.Unlock()
		received = append(received, e.Type+" event "+e.AggregateID)
		return answer
	}, outbox.WithMaxAttempts(1))
	require.NoError(s.t, err)
	ctx, stop := context.WithCancel(s.t.Context())
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- relay.Run(ctx) }()
	require.Eventually(s.t, func() bool {
		stats, err := events.Stats(ctx)
		return err == nil && stats.Depth == 0
	}, time.Minute, time.Millisecond)
	stop()
	require.NoError(s.t, <-ended)
	return received
}

// allEffects publishes every event, and returns every effect as often as it has happened.
func (s *livedStore) allEffects() []string {
	logged, err := os.ReadFile(filepath.Join(s.dir, "effects"))
	require.NoError(s.t, err)
	all := append(strings.Split(strings.TrimSpace(string(logged)), "\n"), s.effects...)
	s.shell("", "idemctl outbox retry --all --bucket mails")
	s.serve(func(_ *idem.Guard, file *idem.BoltStore) {
		waiting, parked := s.outboxes(file)
		all = slices.Concat(all, s.drain(waiting, nil), s.drain(parked, nil))
		require.NoError(s.t, file.View(s.t.Context(), func(tx *idem.Tx) error {
			for entry, err := range tx.Bucket("books").Range(nil, nil) {
				require.NoError(s.t, err)
				all = append(all, string(entry.Value))
			}
			return nil
		}))
	})
	return all
}
