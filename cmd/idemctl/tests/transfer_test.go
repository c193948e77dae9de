//go:build unix

package tests

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/cli"
	"github.com/idembolt/idem/internal/convention/transfer"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/result"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/outbox"
	"github.com/idembolt/idem/table"
)

// site is a store that a test exports from or imports into.
type site struct {
	t      *testing.T
	path   string
	flags  []string
	served *idem.BoltStore
}

func newSite(t *testing.T, how string) *site {
	s := &site{t: t, path: filepath.Join(needs.SocketDir(t), "idem.db")}
	s.flags = []string{"--db", s.path}
	var g *idem.Guard
	var err error
	switch how {
	case "closed":
		return s
	case "shared", "shared-addr":
		var shared *idem.TransientStore
		shared, err = idem.OpenTransient(t.Context(), s.path, idem.BoltConfig{})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, shared.Close()) })
		g, err = idem.New(shared)
	case "memory-addr":
		g, err = idem.New(idem.NewMemoryStore(idem.MemoryConfig{}))
	default:
		g, err = idem.Open(s.path, admin.Socket(admin.Config{}))
	}
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, g.Close()) })
	s.served, _ = g.Store().(*idem.BoltStore)
	if strings.HasSuffix(how, "addr") {
		api := admin.New(g, admin.Config{ServeBuckets: how != "default-addr"})
		service := httptest.NewServer(api)
		t.Cleanup(func() { service.Close(); _ = api.Close() })
		s.flags = []string{"--addr", service.URL}
	}
	return s
}

func eachAccess(t *testing.T, test func(t *testing.T, from, to *site)) {
	needs.Time(t)
	for _, how := range []string{"closed", "shared", "socket", "addr", "shared-addr"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			test(t, newSite(t, how), newSite(t, how))
		})
	}
}

func (s *site) use(fn func(context.Context, *idem.BoltStore) error) {
	s.t.Helper()
	store := s.served
	if store == nil {
		var err error
		store, err = idem.OpenBoltStore(s.t.Context(), s.path, idem.Internal.Visitor(idem.BoltConfig{}))
		require.NoError(s.t, err)
		defer func() { require.NoError(s.t, store.Close()) }()
	}
	require.NoError(s.t, fn(s.t.Context(), store))
}

func (s *site) pipe(code int, in io.Reader, command string) (stdout, stderr string) {
	s.t.Helper()
	var out, errOut strings.Builder
	got := cli.Run(s.t.Context(), append(strings.Fields(command), s.flags...), in, &out, &errOut, func(string) string { return "" })
	require.Equal(s.t, code, got, "%s: %s", command, &errOut)
	return out.String(), errOut.String()
}

func (s *site) run(code int, command string) string {
	s.t.Helper()
	out, _ := s.pipe(code, strings.NewReader(""), command)
	return out
}

// export is the command that exports all that the site reveals.
func (s *site) export() string {
	if s.flags[0] == "--addr" {
		return "export --with-secret=false"
	}
	return "export"
}

// load imports an export after a dry run, which must predict the result.
func (s *site) load(code int, export, flags string) string {
	s.t.Helper()
	dry, dryErr := s.pipe(code, strings.NewReader(export), "import - -o json -n "+flags)
	out, errOut := s.pipe(code, strings.NewReader(export), "import - -o json "+flags)
	require.Equal(s.t, errOut, dryErr)
	if code != 1 {
		require.Equal(s.t, out, strings.Replace(dry, `"dry_run":true`, `"dry_run":false`, 1))
	}
	return out + errOut
}

// sell sets the stock and appends an event.
func (s *site) sell(stock, event string) {
	s.use(func(ctx context.Context, store *idem.BoltStore) error {
		o, err := outbox.New(store)
		require.NoError(s.t, err)
		return store.Update(ctx, func(tx *idem.Tx) error {
			require.NoError(s.t, tx.Bucket("stock\xff").Put([]byte("\x00lamp"), []byte(stock)))
			return o.Append(tx, outbox.Event{ID: event, AggregateType: "order", AggregateID: "1", Type: "Paid"})
		})
	})
}

func (s *site) update(fn func(*idem.Tx) error) {
	s.use(func(ctx context.Context, store *idem.BoltStore) error { return store.Update(ctx, fn) })
}

func (s *site) consume(number byte) {
	s.update(func(tx *idem.Tx) error { return tx.Bucket("outbox").Delete([]byte{7: number}) })
}

// shop returns the stock and the events with their numbers.
func (s *site) shop() (text string) {
	s.update(func(tx *idem.Tx) error {
		stock, err := tx.Bucket("stock\xff").Get([]byte("\x00lamp"))
		text = string(stock)
		return err
	})
	s.use(func(ctx context.Context, store *idem.BoltStore) error {
		o, err := outbox.New(store)
		require.NoError(s.t, err)
		events, err := o.List(ctx, 0, 10)
		for _, e := range events {
			text += fmt.Sprintf(" %d:%s", e.Number, e.Event.ID)
		}
		return err
	})
	return text
}

func TestTransferBuckets(t *testing.T) {
	t.Parallel()
	eachAccess(t, func(t *testing.T, from, to *site) {
		from.sell("1", "a")
		from.sell("0", "b")
		from.consume(2)
		from.insert("1", "ann")
		export := from.run(0, from.export())
		require.Contains(t, export, `{"idem_export":2,`)
		require.Contains(t, from.run(0, "export --records-only"), `{"idem_export":2,`)
		to.load(0, export, "")
		to.sell("0", "c")
		to.load(0, export, "")
		require.Equal(t, "0 1:a 3:c", to.shop())
		require.Equal(t, "1:ann ", to.rows())

		to.consume(1)
		to.sell("9", "d")
		require.Contains(t, to.load(1, export, ""), "already issued sequence numbers")
		to.load(0, export, "--records-only")
		to.load(0, export, "--on-conflict skip")
		require.Equal(t, "9 3:c 4:d", to.shop())
		to.load(5, export, "--on-conflict replace")
		require.Equal(t, "0 3:c 4:d", to.shop(), "a published event does not return")
	})
}

func TestTransferBucketsRejected(t *testing.T) {
	t.Parallel()
	from, to := newSite(t, "closed"), newSite(t, "socket")
	from.sell("0", "a")
	export := from.run(0, "export")
	require.Contains(t, newSite(t, "memory-addr").load(1, export, ""), "--records-only")
	require.Contains(t, to.load(1, without(export, `"sequence":1`), "--filtered"), `sequence of bucket "outbox" is missing`)
	require.Contains(t, to.load(1, strings.Replace(export, `"MA=="`, `"MQ=="`, 1), "--filtered"), "checksum")

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	published, ended := make(chan string, 1), make(chan error, 1)
	o, err := outbox.New(to.served)
	require.NoError(t, err)
	relay, err := outbox.NewRelay(o, func(_ context.Context, e outbox.Event) error { published <- e.ID; return nil })
	require.NoError(t, err)
	started, unwatch := to.served.WatchBucket("outbox.relay")
	defer unwatch()
	go func() { ended <- relay.Run(ctx) }()
	<-started
	require.Contains(t, to.load(1, export, ""), "relay is running")
	stop()
	require.NoError(t, <-ended)

	to.load(0, export, "")
	ctx, stop = context.WithCancel(t.Context())
	go func() { ended <- relay.Run(ctx) }()
	id := <-published
	stop()
	require.NoError(t, <-ended)
	require.Equal(t, "a", id)
	next := newSite(t, "closed")
	next.load(0, to.run(0, "export"), "")
	require.Equal(t, to.run(0, "outbox stats -o json"), next.run(0, "outbox stats -o json"))
}

func TestTransferBucketsWithheld(t *testing.T) {
	t.Parallel()
	const omits = "the export omits outbox events and application buckets"
	service, to := newSite(t, "default-addr"), newSite(t, "closed")
	service.record(idem.Key{Scope: "a", ID: "1"}, "")
	require.NotContains(t, service.run(0, service.export()), `"omits"`)

	service.sell("0", "a")
	export, failure := service.pipe(1, nil, service.export())
	require.Empty(t, export)
	require.Contains(t, failure, "ServeBuckets")
	export, warning := service.pipe(0, nil, "export --records-only")
	require.Contains(t, warning, omits)
	require.NotContains(t, export, "bucket_name")
	require.Contains(t, to.load(0, export, ""), omits)
	to.run(0, "get a/1")
	verdict, _ := to.pipe(0, strings.NewReader(export), "verify - -o json")
	require.Contains(t, verdict, `"omits":["outbox events and application buckets"]`)

	to.sell("0", "b")
	export, empty := to.run(0, "export"), newSite(t, "default-addr")
	require.Contains(t, empty.load(1, export, ""), "--records-only")
	require.Contains(t, empty.load(1, without(export, `"entry"`), "--filtered"), "nothing was imported")
	empty.run(3, "get a/1")
	empty.load(0, export, "--records-only")
	empty.run(0, "get a/1")
	require.Empty(t, empty.shop())
}

func without(export, text string) string {
	return strings.Join(slices.DeleteFunc(strings.SplitAfter(export, "\n"), func(line string) bool { return strings.Contains(line, text) }), "")
}

// writerFunc lets a test act in the middle of an export.
type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

func TestExportIsOneMoment(t *testing.T) {
	exportWhileSelling := func(from *site) (code int, stdout, stderr string) {
		from.sell("1", "a")
		from.large("x", 1)
		var out, errOut bytes.Buffer
		code = cli.Run(from.t.Context(), append(strings.Fields(from.export()), from.flags...), nil, writerFunc(func(p []byte) (int, error) {
			if out.Len() == 0 {
				from.sell("0", "b")
			}
			return out.Write(p)
		}), &errOut, func(string) string { return "" })
		return code, out.String(), errOut.String()
	}
	t.Parallel()
	eachAccess(t, func(t *testing.T, from, to *site) {
		code, export, errOut := exportWhileSelling(from)
		require.Zero(t, code, errOut)
		to.load(0, export, "")
		require.Equal(t, "1 1:a", to.shop())
	})
}

func (s *site) users(store idem.Store) *table.Table[string] {
	users, err := table.New[string](store, "users", table.WithUnique("name", func(name string) string { return name }))
	require.NoError(s.t, err)
	return users
}

func (s *site) insert(id, name string) {
	s.use(func(ctx context.Context, store *idem.BoltStore) error {
		_, err := s.users(store).Insert(ctx, id, name)
		return err
	})
}

// rows lists the table, in which each row must own its unique value.
func (s *site) rows() (text string) {
	s.use(func(ctx context.Context, store *idem.BoltStore) error {
		for row, err := range s.users(store).All(ctx, "") {
			require.NoError(s.t, err)
			owner, err := s.users(store).GetBy(ctx, row.Value)
			require.NoError(s.t, err)
			require.Equal(s.t, row.ID, owner.ID)
			text += row.ID + ":" + row.Value + " "
		}
		return nil
	})
	return text
}

func TestImportUniqueEntries(t *testing.T) {
	t.Parallel()
	from, to := newSite(t, "closed"), newSite(t, "socket")
	for id, name := range map[string]string{"1": "ann", "2": "bob", "3": "cat", "4": "dan", "5": "eve"} {
		from.insert(id, name)
	}
	// Rows 1 and 2 have swapped values. Row 9 blocks row 3, which then blocks row 4.
	for id, name := range map[string]string{"1": "bob", "2": "ann", "3": "dan", "9": "cat"} {
		to.insert(id, name)
	}
	export := from.run(0, "export")
	to.load(1, export, "")
	require.Equal(t, "1:bob 2:ann 3:dan 9:cat ", to.rows())
	to.load(0, export, "--on-conflict skip")
	require.Equal(t, "1:bob 2:ann 3:dan 5:eve 9:cat ", to.rows())
	to.load(5, export, "--on-conflict replace")
	require.Equal(t, "1:ann 2:bob 3:dan 5:eve 9:cat ", to.rows())

	some := newSite(t, "closed")
	require.Contains(t, some.load(0, from.run(0, "export --prefix users/2"), ""), `"records":2,`)
	require.Equal(t, "2:bob ", some.rows())
	require.Contains(t, some.load(1, without(export, `"users/3"`), ""), "Try: --filtered")
	require.Contains(t, some.load(0, without(export, `"users/3"`), "--filtered"), `"orphaned":1`)
	require.Equal(t, "1:ann 2:bob 4:dan 5:eve ", some.rows())
}

func largeValue() result.Chunks {
	return result.Chunks{Kind: "test.chunk", Key: idem.Key{Scope: "z", ID: "large"}, Version: 1}
}

func (s *site) record(key idem.Key, value string) {
	s.use(func(ctx context.Context, store *idem.BoltStore) error {
		now := store.Now()
		_, err := store.Create(ctx, idem.Record{
			Key: key, State: idem.Completed, Value: []byte(value), CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: now.Add(time.Hour),
		})
		return err
	})
}

// large stores a record with n chunks of a letter.
func (s *site) large(letter string, n int) {
	s.record(largeValue().Key, letter)
	s.use(func(_ context.Context, store *idem.BoltStore) error {
		w := result.NewChunkWriter(store, largeValue(), 1<<30, time.Hour)
		w.Add(bytes.Repeat([]byte(letter), n*result.ChunkSize))
		return w.Err()
	})
}

func TestImportChunks(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		from, to   int
		mode, want string
	}{{2, 1, "skip", "b"}, {1, 2, "replace", "a"}} {
		from, to := newSite(t, "closed"), newSite(t, "closed")
		from.large("a", tt.from)
		to.large("b", tt.to)
		to.load(0, from.run(0, "export --match z/*"), "--on-conflict "+tt.mode)
		to.use(func(ctx context.Context, store *idem.BoltStore) error {
			got := ""
			for chunk, err := range largeValue().Read(ctx, store) {
				require.NoError(t, err)
				got += string(chunk[:1])
			}
			require.Equal(t, tt.want, got)
			return nil
		})
	}
}

func TestTransferLostRanges(t *testing.T) {
	t.Parallel()
	eachAccess(t, func(t *testing.T, from, to *site) {
		from.record(idem.Key{Scope: "z", ID: "1"}, "")
		to.record(idem.Key{Scope: "b", ID: "own"}, "")
		from.use(func(ctx context.Context, store *idem.BoltStore) error {
			until := store.Now().Add(time.Hour)
			_, err := idem.Internal.Engine(store).Merge(ctx, transfer.Batch{Lost: format.Losses.Encode([]format.LostRange{
				{To: "a/5", Until: until}, {From: "b/1", To: "c/", Until: until}, {Keys: []string{"d/1"}, Until: until},
			})})
			return err
		})
		export := from.run(5, "export --prefix z/")
		require.Contains(t, export, `{"idem_export":2,`)
		to.load(0, export, "")
		from.sell("0", "a")
		to.load(0, from.run(5, from.export()), "")
		for key, code := range map[string]int{"a/1": 1, "b/2": 1, "d/1": 1, "d/2": 3, "b/own": 0, "z/1": 0} {
			to.run(code, "get "+key)
		}
		withheld := newSite(t, "default-addr")
		withheld.sell("0", "a")
		withheld.load(0, export, "")
		require.Contains(t, withheld.run(5, "export --records-only"), `"lost":`)
		server := newSite(t, "memory-addr")
		require.Contains(t, server.load(1, export, ""), "--accept-loss")
		require.Contains(t, server.load(0, export, "--accept-loss"), "will run again")
		crowded := newSite(t, "closed")
		var ids strings.Builder
		for i := range 1025 { // more than an import exempts from the lost ranges
			fmt.Fprintf(&ids, "0-%d\n", i)
		}
		crowded.pipe(0, strings.NewReader(ids.String()), "import - --scope a")
		require.Contains(t, crowded.load(1, export, ""), "Try: --accept-loss, which lets the lost keys run again")
		crowded.load(0, export, "--accept-loss")
		crowded.run(0, "get a/0-1")
		crowded.run(3, "get a/1")
	})
}

func TestTransferThroughPipes(t *testing.T) {
	t.Parallel()
	from, to := newSite(t, "closed"), newSite(t, "closed")
	from.record(idem.Key{Scope: "a", ID: "x\u202ey"}, "")
	export := from.run(0, "export")
	require.NotContains(t, export, "\u202e")
	to.pipe(0, strings.NewReader(export), "verify -")
	to.pipe(4, strings.NewReader(without(export, `"end"`)), "verify -")
	to.pipe(0, strings.NewReader(from.run(0, "snapshot -")), "verify -")
	for _, command := range []string{"import -", "verify -"} {
		junk := bytes.NewReader(make([]byte, 1<<20))
		to.pipe(1, junk, command)
		require.Positive(t, junk.Len())
	}
	require.NoFileExists(t, to.path)
	to.load(0, export, "")
	to.run(0, "get a/x\u202ey")
}
