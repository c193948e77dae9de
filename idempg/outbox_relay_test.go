package idempg_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/readme"
	"github.com/idembolt/idem/outbox"
)

func tableOf(o *idempg.Outbox, name string) string {
	return pgx.Identifier{o.Schema(), name}.Sanitize()
}

// TestOutboxWakes: relays that have nothing to do look once a second, and are told of new events.
func TestOutboxWakes(t *testing.T) {
	const events = 60
	o := freshOutbox(t)
	published := make(chan string)
	for range 2 {
		startRelay(t, o, func(_ context.Context, e outbox.Event) error {
			published <- e.ID
			return nil
		})
	}
	began := time.Now()
	for n := range events {
		appendEvents(t, o, event("a", n))
		require.Equal(t, event("a", n).ID, <-published)
	}
	t.Logf("%s for each event", time.Since(began)/events)
	require.Less(t, time.Since(began), events*time.Second/4, "half a second for each if they were not told")
}

// TestOutboxForeignWriter: somebody else writes the columns that Debezium knows. An event whose transaction commits after one with a higher number
// is not left out, and a number that was rolled back keeps nobody waiting.
func TestOutboxForeignWriter(t *testing.T) {
	needs.Time(t)
	o := freshOutbox(t)
	insert := func(tx pgx.Tx, id string) {
		_, err := tx.Exec(t.Context(), "INSERT INTO "+tableOf(o, "outbox")+" (id, aggregatetype, aggregateid, type, payload) VALUES ($1, 'order', 'a', 'Placed', '{}')", id)
		require.NoError(t, err)
	}
	var txs [3]pgx.Tx
	for i := range txs {
		var err error
		txs[i], err = sharedPool(t).Begin(t.Context())
		require.NoError(t, err)
		insert(txs[i], fmt.Sprint(i))
	}
	var got broker
	startRelay(t, o, got.publish)
	require.NoError(t, txs[0].Rollback(t.Context()))
	for _, i := range []int{2, 1} {
		require.NoError(t, txs[i].Commit(t.Context()))
		drained(t, o)
	}
	require.Equal(t, []string{"2", "1"}, got.ids())
}

// TestOutboxKeepPublished: rows of published events stay for the time that was asked for, and are removed in batches.
func TestOutboxKeepPublished(t *testing.T) {
	needs.Time(t)
	const events = 2500
	o := freshOutbox(t, idempg.KeepPublished(time.Hour))
	appendEvents(t, o, event("a", 1), event("a", 2), event("a", 3))
	count := func() (kept int) {
		require.NoError(t, sharedPool(t).QueryRow(t.Context(), "SELECT count(*) FROM "+tableOf(o, "outbox")+" WHERE published_at IS NOT NULL").Scan(&kept))
		return kept
	}
	var got broker
	stop := startRelay(t, o, got.publish)
	drained(t, o)
	stop()
	require.Equal(t, 3, count())
	_, err := sharedPool(t).Exec(t.Context(), "INSERT INTO "+tableOf(o, "outbox")+` (id, aggregatetype, aggregateid, type, published_at)
		SELECT n, 'order', 'a', 'Placed', now() - interval '2 hours' FROM generate_series(1, $1) AS n`, events)
	require.NoError(t, err)
	startRelay(t, o, got.publish)
	require.Eventually(t, func() bool { return count() == 3 }, time.Minute, 10*time.Millisecond)
	require.Len(t, got.ids(), 3)
}

// TestOutboxStop: a publisher that is at it when the relay has to stop may end its work within the grace period. If it does not its event is
// published again, and has not failed.
func TestOutboxStop(t *testing.T) {
	needs.Time(t)
	o := freshOutbox(t)
	run := func(publish func(context.Context) error, grace time.Duration) error {
		ctx, cancel := context.WithCancel(t.Context())
		relay, err := idempg.NewRelay(o, func(own context.Context, _ outbox.Event) error {
			cancel()
			return publish(own)
		}, outbox.WithGrace(grace))
		require.NoError(t, err)
		return relay.Run(ctx)
	}
	appendEvents(t, o, event("a", 1), event("a", 2))
	require.NoError(t, run(func(ctx context.Context) error {
		<-ctx.Done()
		return ctx.Err()
	}, 0))
	require.Equal(t, uint64(2), stats(t, o).Depth)
	require.Zero(t, stats(t, o).Failed)
	never := make(chan struct{})
	defer close(never)
	require.ErrorIs(t, run(func(context.Context) error {
		<-never
		return nil
	}, 0), outbox.ErrAbandoned)
	require.NoError(t, run(func(context.Context) error {
		time.Sleep(50 * time.Millisecond)
		return nil
	}, time.Minute))
	waiting, err := o.List(t.Context(), 0, 10)
	require.NoError(t, err)
	require.Len(t, waiting, 1)
	require.Equal(t, "a-2", waiting[0].Event.ID)
	require.Zero(t, waiting[0].Attempts)
}

// TestOutboxConnectionLost: the relay's connection ends while it publishes. What it has published is written down with the next one.
func TestOutboxConnectionLost(t *testing.T) {
	o := freshOutbox(t)
	appendEvents(t, o, event("a", 1), event("a", 2))
	var got broker
	startRelay(t, o, func(ctx context.Context, e outbox.Event) error {
		if e.ID == "a-1" {
			tag, err := sharedPool(t).Exec(ctx, `SELECT pg_terminate_backend(pid) FROM pg_locks JOIN `+tableOf(o, "outbox_relays")+
				` ON id = (classid::bigint << 32 | objid::bigint) WHERE locktype = 'advisory' AND objsubid = 1`)
			if err != nil || tag.RowsAffected() != 1 {
				t.Errorf("%d connections were ended: %v", tag.RowsAffected(), err)
			}
			time.Sleep(50 * time.Millisecond)
		}
		return got.publish(ctx, e)
	})
	drained(t, o)
	require.Equal(t, []string{"a-1", "a-2"}, got.ids())
}

// TestRelayRefuses: what cannot work is said at once, and not tried again and again.
func TestRelayRefuses(t *testing.T) {
	pool := sharedPool(t)
	store := open(t, pool, idempg.Config{Schema: newSchema(t, pool)})
	o := newOutbox(t, store)
	_, err := idempg.NewRelay(o, nil)
	require.ErrorIs(t, err, outbox.ErrInvalidConfig)
	publish := func(context.Context, outbox.Event) error { return nil }
	_, err = idempg.NewRelay(o, publish, outbox.WithWorkers(0))
	require.ErrorIs(t, err, outbox.ErrInvalidConfig)
	_, err = idempg.NewOutbox(store, idempg.KeepPublished(-1))
	require.ErrorIs(t, err, outbox.ErrInvalidConfig)
	_, err = idempg.NewOutbox(store, idempg.KeepPublished(3600))
	require.ErrorIs(t, err, outbox.ErrInvalidConfig)

	relay, err := idempg.NewRelay(o, publish)
	require.NoError(t, err)
	_, err = pool.Exec(t.Context(), "ALTER TABLE "+tableOf(o, "outbox_relays")+" RENAME TO gone")
	require.NoError(t, err)
	require.ErrorContains(t, relay.Run(t.Context()), "outbox_relays")
	require.NoError(t, store.Close())
	require.ErrorIs(t, relay.Run(t.Context()), idem.ErrClosed)
}

func TestOutboxInvalidEvent(t *testing.T) {
	o := freshOutbox(t)
	err := pgx.BeginFunc(t.Context(), sharedPool(t), func(tx pgx.Tx) error {
		for _, change := range []func(*outbox.Event){
			func(e *outbox.Event) { e.Type = "" },
			func(e *outbox.Event) { e.TraceID = "\x00" },
			func(e *outbox.Event) { e.Headers = map[string]string{"a": "\x00"} },
		} {
			e := event("a", 1)
			change(&e)
			require.ErrorIs(t, o.Append(t.Context(), tx, event("b", 1), e), outbox.ErrInvalidEvent)
		}
		return errors.Join(o.Append(t.Context(), tx), o.Append(t.Context(), tx, event("a", 2)))
	})
	require.NoError(t, err, "the transaction is as it was")
	require.Equal(t, uint64(1), stats(t, o).Depth)
}

// TestOutboxRole: a service needs no more than the README has it granted.
func TestOutboxRole(t *testing.T) {
	needs.Markdown(t)
	o := freshOutbox(t)
	grants := strings.ReplaceAll(readme.Block(t, "sql"), "SCHEMA idem", "SCHEMA "+pgx.Identifier{o.Schema()}.Sanitize())
	_, err := sharedPool(t).Exec(t.Context(), "CREATE ROLE publisher LOGIN; "+strings.ReplaceAll(grants, "payments", "publisher"), pgx.QueryExecModeSimpleProtocol)
	require.NoError(t, err)
	pool := poolWith(t, "user=publisher")
	own := newOutbox(t, open(t, pool, idempg.Config{Schema: o.Schema()}))
	require.NoError(t, pgx.BeginFunc(t.Context(), pool, func(tx pgx.Tx) error { return own.Append(t.Context(), tx, event("a", 1)) }))
	failed := false
	startRelay(t, own, func(context.Context, outbox.Event) error {
		if !failed {
			failed = true
			return errors.New("no")
		}
		return nil
	}, outbox.WithMaxAttempts(1))
	drained(t, own)
	require.NoError(t, own.Retry(t.Context(), "a-1"))
	drained(t, own)
	require.Equal(t, outbox.Stats{Published: 1, Failed: 1}, stats(t, own))
}

// TestOutboxIdle: relays without work leave the server alone.
func TestOutboxIdle(t *testing.T) {
	needs.Time(t)
	s := ownServer(t)
	pool, err := s.connect("")
	require.NoError(t, err)
	t.Cleanup(pool.Close) // after the relays have stopped
	require.NoError(t, idempg.Migrate(t.Context(), pool, ""))
	o := newOutbox(t, open(t, pool, idempg.Config{}))
	transactions := func() (n int) {
		require.NoError(t, pool.QueryRow(t.Context(), "SELECT xact_commit FROM pg_stat_database WHERE datname = 'postgres'").Scan(&n))
		return n
	}
	before := transactions()
	for range 3 {
		startRelay(t, o, func(context.Context, outbox.Event) error { return nil })
	}
	time.Sleep(3 * time.Second) // the server reports its counters once a second
	// To connect takes each of them some ten; one that searched without a pause would make thousands.
	require.LessOrEqual(t, transactions()-before, 300)
}

// TestOutboxExecModes: events arrive whole in each of the modes that pgx needs behind a pooler.
func TestOutboxExecModes(t *testing.T) {
	o := freshOutbox(t)
	for i, mode := range []string{"exec", "simple_protocol", "cache_describe"} {
		e := event("a", i)
		e.Headers, e.TraceID, e.Payload = map[string]string{"a": `\'"`}, `\'"`, []byte{0, '\\', 0xff}
		require.NoError(t, pgx.BeginFunc(t.Context(), poolWith(t, "default_query_exec_mode="+mode), func(tx pgx.Tx) error {
			return o.Append(t.Context(), tx, e, event("b", i))
		}))
		waiting, err := o.List(t.Context(), 0, 10)
		require.NoError(t, err)
		got := waiting[2*i].Event
		e.CreatedAt = got.CreatedAt
		require.Equal(t, e, got)
	}
}
