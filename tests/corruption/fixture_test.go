package corruption_test

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/outbox"
	"github.com/idembolt/idem/tests/internal/hook"
)

const (
	userBucket = "accounts"
	retention  = 72 * time.Hour
)

// contents is what a store has acknowledged.
type contents struct {
	keys    []idem.Key // deleted ones too
	records map[idem.Key]idem.Record
	tail    []idem.Key // of the journal's last batches, which take one sector each
	events  []outbox.Entry
	pairs   map[string]string // of userBucket
	secret  []byte
	version uint64
}

// image is a store on disk.
type image struct {
	*contents
	name          string
	file, journal []byte
	headers       []byte // the first two pages, before the last commit was sealed
}

func config() idem.BoltConfig {
	return idem.BoltConfig{SegmentBytes: hook.MinSegmentBytes, CacheBytes: -1, LockTimeout: -1}
}

func key(i int) idem.Key { return idem.Key{Scope: "pay", ID: fmt.Sprintf("%04x", i*40503%65536)} }

func record(s interface{ Now() time.Time }, k idem.Key, size int) idem.Record {
	return idem.Record{Key: k, State: idem.Completed, Attempt: 1, Value: bytes.Repeat([]byte{'v'}, size), ExpiresAt: s.Now().Add(retention).Truncate(time.Microsecond)}
}

// usedStore returns one store as a kill and as Close leave it. Two runs, the tree and the journal each hold new keys, and
// overwrite and delete keys of the levels below.
func usedStore(t *testing.T) (killed, closed image) {
	t.Helper()
	ctx, path := t.Context(), filepath.Join(hook.MemoryDir(t), "idem.db")
	var headers atomic.Pointer[[]byte]
	s, err := idem.OpenBoltStore(ctx, path, hook.WithJournal(hook.With(config(), engine.Hooks{Commit: func(commit func() error) error {
		err := commit()
		if file, readErr := os.ReadFile(path); readErr == nil {
			headers.Store(&file)
		}
		return err
	}})))
	require.NoError(t, err)
	c := &contents{records: map[idem.Key]idem.Record{}, pairs: map[string]string{}, secret: s.Secret()}
	put := func(to idem.Store, from, n, size int) {
		for i := from; i < from+n; i++ {
			old, err := to.Get(ctx, key(i))
			if err == nil {
				_, err = to.Swap(ctx, old.Version, record(s, key(i), size))
			} else {
				_, err = to.Create(ctx, record(s, key(i), size))
				c.keys = append(c.keys, key(i))
			}
			require.NoError(t, err)
		}
	}
	remove := func(to idem.Store, from, n int) {
		for i := from; i < from+n; i++ {
			old, err := to.Get(ctx, key(i))
			require.NoError(t, err)
			require.NoError(t, to.Delete(ctx, key(i), old.Version))
		}
	}

	put(s, 0, 70, 120)
	put(s, 70, 1, 9000)
	require.NoError(t, hook.WaitForMerge(s))
	put(s, 100, 30, 130)
	put(s, 0, 10, 130)
	remove(s, 10, 4)
	s.RecordEvent(idem.Event{Kind: idem.EventReplayed, Key: key(1)})
	hook.CountsDue(s)
	put(s, 130, 1, 130)
	require.NoError(t, hook.WaitForMerge(s))

	put(s, 200, 1, 64<<10)
	box, err := outbox.New(s)
	require.NoError(t, err)
	pay := func(tx *idem.Tx, from int) error {
		for i := from; i < from+10; i++ {
			name, value := fmt.Sprint("account-", i), fmt.Sprintf("%0250d", i)
			c.pairs[name] = value
			require.NoError(t, tx.Bucket(userBucket).Put([]byte(name), []byte(value)))
			require.NoError(t, box.Append(tx, outbox.Event{AggregateType: "account", AggregateID: name, Type: "paid", Payload: []byte(value)}))
		}
		return nil
	}
	require.NoError(t, s.Update(ctx, func(tx *idem.Tx) error { return pay(tx, 0) }))
	require.NoError(t, s.Update(ctx, func(tx *idem.Tx) error {
		put(tx.Records(), 201, 25, 140)
		put(tx.Records(), 20, 5, 140)
		remove(tx.Records(), 25, 3)
		return pay(tx, 10)
	}))

	put(s, 300, 8, 150)
	put(s, 30, 2, 150)
	put(s, 201, 2, 150)
	remove(s, 32, 2)
	remove(s, 203, 2)
	// Corruption that includes the last batch looks like a torn write. These batches keep the others off the last page.
	for i := range pageSize / sectorSize {
		rec, err := s.Create(ctx, record(s, idem.Key{Scope: "torn", ID: fmt.Sprint(i)}, 1))
		require.NoError(t, err)
		if c.tail = append(c.tail, rec.Key); i == 0 {
			c.version = rec.Version - 1
		}
	}

	for rec, err := range s.Scan(ctx, idem.Query{Prefix: "pay/"}) {
		require.NoError(t, err)
		c.records[rec.Key] = rec
	}
	require.Len(t, c.records, len(c.keys)-11)
	c.events, err = box.List(ctx, 0, 100)
	require.NoError(t, err)
	info, err := idem.Internal.Engine(s).Info(ctx)
	require.NoError(t, err)
	require.Equal(t, 2, info.Runs)

	killed = image{c, "killed", usedPart(readFile(t, path)), readFile(t, path+".journal"), (*headers.Load())[:2*pageSize]}
	require.NoError(t, s.Close())
	return killed, image{c, "closed", usedPart(readFile(t, path)), nil, nil}
}

// unsealed returns the image as a crash right after its last commit leaves it.
func (m image) unsealed(t *testing.T) image {
	t.Helper()
	m.name, m.file = "unsealed", slices.Concat(m.headers, m.file[len(m.headers):])
	require.NotEqual(t, u64(m.file[64:]), u64(m.file[pageSize+64:]), "the headers are of one commit")
	return m
}

// shared returns a closed image after two sharers have written to it in turn, and were killed.
func (m image) shared(t *testing.T) image {
	t.Helper()
	ctx, path, c := t.Context(), m.write(t, hook.MemoryDir(t)), *m.contents
	c.keys, c.records, c.tail = slices.Clone(c.keys), maps.Clone(c.records), nil
	var sharers [2]*idem.TransientStore
	for i := range sharers {
		sharing := config()
		sharing.KeepOpen = true
		s, err := idem.OpenTransient(ctx, path, sharing)
		require.NoError(t, err)
		defer func() { require.NoError(t, s.Close()) }()
		sharers[i] = s
	}
	for i := range 40 { // the first of them commit to the file
		s, k := sharers[i%2], key(400+i)
		if i%4 == 0 {
			k = key(34 + i)
		}
		old, exists := c.records[k]
		var err error
		switch {
		case i%8 == 0:
			err = s.Delete(ctx, k, old.Version)
			delete(c.records, k)
		case exists:
			c.records[k], err = s.Swap(ctx, old.Version, record(s, k, 160))
		default:
			c.records[k], err = s.Create(ctx, record(s, k, 160))
			c.keys = append(c.keys, k)
		}
		require.NoError(t, err)
	}
	for i := range pageSize / sectorSize {
		rec, err := sharers[i%2].Create(ctx, record(sharers[0], idem.Key{Scope: "torn", ID: fmt.Sprint("shared", i)}, 1))
		require.NoError(t, err)
		c.tail = append(c.tail, rec.Key)
	}
	require.True(t, engine.HasSharedLog(path))
	return image{&c, "shared", usedPart(readFile(t, path)), readFile(t, path+".journal"), nil}
}

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	b, err := os.ReadFile(path)
	require.NoError(t, err)
	return b
}

// write puts the image in a directory and returns the path of the store.
func (m image) write(t *testing.T, dir string) string {
	t.Helper()
	path := filepath.Join(dir, "idem.db")
	require.NoError(t, os.MkdirAll(dir, 0o700))
	require.NoError(t, os.WriteFile(path, m.file, 0o600))
	if m.journal != nil {
		require.NoError(t, os.WriteFile(path+".journal", m.journal, 0o600))
	}
	return path
}
