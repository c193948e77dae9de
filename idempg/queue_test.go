package idempg

import (
	"context"
	"encoding/hex"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/core/watch"
	"github.com/idembolt/idem/internal/stores/remote"
)

// busyPool is a store whose only connection is taken. Its server is simulated, so that it runs on the clock of synctest.
type busyPool struct {
	store   *Store
	taken   *pgxpool.Conn
	callers sync.WaitGroup
	delay   atomic.Int64 // of the next transaction

	mu           sync.Mutex
	transactions []string
}

func newBusyPool(t *testing.T) *busyPool {
	t.Helper()
	b := &busyPool{}
	config, err := pgxpool.ParseConfig("host=/simulated sslmode=disable pool_max_conns=1 default_query_exec_mode=simple_protocol")
	require.NoError(t, err)
	config.ConnConfig.DialFunc = func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go b.serve(server)
		return client, nil
	}
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	b.taken, err = pool.Acquire(t.Context())
	require.NoError(t, err)
	t.Cleanup(b.finish)

	c := Config{Timeout: defaultTimeout}
	b.store = &Store{primary: findPrimary(t.Context(), pool, c), config: c, clock: remote.NewClock()}
	t.Cleanup(b.store.primary.close)
	b.store.orphans = remote.NewOrphans(b.store.removeOrphans)
	t.Cleanup(b.store.orphans.Close)
	b.store.sql.create = "write $1 $2 $3 $4"
	b.store.watch.Store(new(watch.Keys[uint64]))
	b.store.session = newSession(b.store, false) // never started
	b.store.queue.writing = writesAtOnce         // as if these were stuck
	return b
}

// serve accepts every write until the client closes the connection.
func (b *busyPool) serve(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	version, null := cell{pgtype.Int8OID, []byte("1")}, cell{pgtype.ByteaOID, nil}
	start := cell{pgtype.ByteaOID, []byte(`\x0000000000000000`)} // 2000-01-01, as in synctest
	backend := pgproto3.NewBackend(conn, conn)
	if _, err := backend.ReceiveStartupMessage(); err != nil {
		return
	}
	backend.Send(&pgproto3.AuthenticationOk{})
	backend.Send(&pgproto3.ParameterStatus{Name: "standard_conforming_strings", Value: "on"})
	backend.Send(&pgproto3.ParameterStatus{Name: "client_encoding", Value: "UTF8"})
	for {
		backend.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
		if backend.Flush() != nil {
			return
		}
		message, _ := backend.Receive() // nil after an error
		query, ok := message.(*pgproto3.Query)
		if !ok {
			return
		}
		if strings.Contains(query.String, "lock_timeout") {
			b.mu.Lock()
			b.transactions = append(b.transactions, query.String)
			b.mu.Unlock()
			time.Sleep(time.Duration(b.delay.Swap(0)))
			sendRow(backend, start, null)
		}
		if query.String == "" || strings.HasPrefix(query.String, "--") { // an unset statement, or the pool's ping
			backend.Send(&pgproto3.EmptyQueryResponse{})
		}
		for range strings.Count(query.String, "write") {
			sendRow(backend, version, null, start)
		}
	}
}

type cell struct {
	oid  uint32
	text []byte
}

func sendRow(backend *pgproto3.Backend, cells ...cell) {
	var description pgproto3.RowDescription
	var row pgproto3.DataRow
	for _, c := range cells {
		description.Fields = append(description.Fields, pgproto3.FieldDescription{DataTypeOID: c.oid})
		row.Values = append(row.Values, c.text)
	}
	backend.Send(&description)
	backend.Send(&row)
	backend.Send(&pgproto3.CommandComplete{CommandTag: []byte("SELECT 1")})
}

// write returns when c is waiting. It must succeed.
func (b *busyPool) write(t *testing.T, c *change) {
	t.Helper()
	b.callers.Go(func() { assert.NoError(t, b.store.write(t.Context(), c).err) })
	synctest.Wait()
}

// create returns when the new record is waiting. It must succeed.
func (b *busyPool) create(t *testing.T, id string, state idem.State) {
	t.Helper()
	rec := idem.Record{Key: idem.Key{Scope: "s", ID: id}, State: state, ExpiresAt: time.Now().Add(time.Hour)}
	if state == idem.Processing {
		rec.LeaseUntil = rec.ExpiresAt
	}
	b.callers.Go(func() {
		_, err := b.store.create(t.Context(), rec)
		assert.NoError(t, err)
	})
	synctest.Wait()
}

// finish releases the connection and waits for all writes.
func (b *busyPool) finish() {
	b.taken.Release()
	b.callers.Wait()
}

// waiters returns how many transactions have begun, in addition to the stuck ones.
func (b *busyPool) waiters() int {
	synctest.Wait()
	q := &b.store.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.writing - writesAtOnce
}

func TestBatchFillsWhilePoolIsExhausted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBusyPool(t)
		for range 40 {
			b.write(t, &change{sql: "write $1"})
			time.Sleep(10 * time.Millisecond)
		}
		assert.Equal(t, 1, b.waiters())
		b.finish()
		require.Len(t, b.transactions, 1)
	})
}

func TestOneBatchDoesNotHoldEveryWrite(t *testing.T) {
	for name, c := range map[string]struct {
		size int
		wait time.Duration
	}{
		"its connection may be dead": {wait: defaultTimeout / batchesPerTimeout},
		"outcomes do not fit":        {size: maxBytes, wait: 2 * maxHold},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBusyPool(t)
				for range 3 {
					b.write(t, &change{sql: "write $1", data: make([]byte, c.size)})
					time.Sleep(2 * maxHold)
				}
				time.Sleep(c.wait)
				assert.Greater(t, b.waiters(), 1)
				b.finish()
			})
		})
	}
}

func TestOutcomesGoBeforeNewKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBusyPool(t)
		for i := range 3 * maxChanges {
			b.create(t, strconv.Itoa(i), idem.Processing)
		}
		b.write(t, &change{sql: "write outcome $1"})
		b.create(t, "part of a result", idem.Completed)
		b.store.writeTogether(b.store.queue.begin(writesAtOnce + 1))
		b.finish()
		require.Contains(t, b.transactions[0], "outcome")
		require.Contains(t, b.transactions[0], hex.EncodeToString([]byte("part of a result")))
	})
}

func TestJoiningABatchKeepsTheWholeTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBusyPool(t)
		b.callers.Go(func() { b.store.write(t.Context(), &change{sql: "write $1"}) }) // it begins the batch, and times out
		time.Sleep(defaultTimeout - time.Second + maxHold/2)                          // between two of its ticks
		b.write(t, &change{sql: "write $1"})
		b.delay.Store(int64(2 * time.Second))
		b.finish()
		require.Len(t, b.transactions, 1)
	})
}
