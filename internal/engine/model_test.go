package engine

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/recovery"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/txn"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/torture"
)

// testValue returns a value of the given size, its head included.
func testValue(size int, content byte) []byte {
	value := bytes.Repeat([]byte{content}, max(size, item.HeadBytes+1))
	value[0] = 1
	return value
}

// model is what a store should hold.
type model struct {
	t      *testing.T
	random *rand.Rand
	path   string
	config Config
	db     *DB
	items  map[string]modelItem
}

type modelItem struct {
	version uint64
	content byte
	size    int
	expires time.Time
}

func (m *model) open() {
	var err error
	m.db, err = openLoadingLists(m.t, m.path, m.config)
	require.NoError(m.t, err)
}

func (m *model) key() []byte { return fmt.Appendf(nil, "k/%04d", m.random.IntN(3000)) }

func (m *model) live(key []byte) (modelItem, bool) {
	it, ok := m.items[string(key)]
	return it, ok && m.db.Clock().Now().Before(it.expires)
}

// apply makes a random change, with a condition that may not hold.
func (m *model) apply() {
	key := m.key()
	it, live := m.live(key)
	op := Op{Key: key, If: Absent(), Relaxed: m.random.IntN(8) == 0}
	if m.random.IntN(10) > 0 && live || m.random.IntN(20) == 0 {
		op.If = At(it.version + uint64(m.random.IntN(15)/14))
	}
	holds := !live && op.If == Absent() || live && op.If == At(it.version)
	if op.If == Absent() || m.random.IntN(3) > 0 {
		size := 30 + m.random.IntN(300)
		if m.random.IntN(200) == 0 {
			size = format.DirectBytes + m.random.IntN(10000)
		}
		op.Value = testValue(size, byte(m.random.IntN(255)+1))
		op.Expires = m.db.Clock().Now().Add(time.Duration(1+m.random.IntN(100)) * time.Second).Truncate(time.Microsecond)
	}
	next := modelItem{content: 0, expires: op.Expires}
	if op.Value != nil {
		next.content, next.size = op.Value[len(op.Value)-1], len(op.Value)
	}
	version, current, err := m.db.Apply(m.t.Context(), op)
	if !holds {
		require.ErrorIs(m.t, err, storage.ErrConflict)
		if live {
			require.Equal(m.t, it.version, item.Version(current))
		} else {
			require.Nil(m.t, current)
		}
		return
	}
	require.NoError(m.t, err)
	require.Greater(m.t, version, it.version)
	if next.version = version; op.Value == nil {
		next = modelItem{version: version} // its version must not come back
	}
	m.items[string(key)] = next
}

// update moves content between two keys and counts in a bucket.
func (m *model) update() {
	time.Sleep(2 * relaxedDelay) // until relaxed writes can be seen
	a, b := m.key(), m.key()
	expires := m.db.Clock().Now().Add(50 * time.Second).Truncate(time.Microsecond)
	version, err := m.db.Update(m.t.Context(), func(tx *txn.Tx) error {
		value, err := tx.Item(m.t.Context(), a)
		if err != nil {
			return err
		}
		it, live := m.live(a)
		require.Equal(m.t, live, value != nil)
		if live {
			require.Equal(m.t, it.version, item.Version(value))
			if err := tx.Remove(a); err != nil {
				return err
			}
		}
		over, _ := m.live(b)
		if _, live := m.live(b); !live {
			over.version = 0
		}
		if !bytes.Equal(a, b) {
			tx.Conclude(b, testValue(100, 7), expires, over.version, false)
		}
		return tx.Append("bucket", b)
	})
	require.NoError(m.t, err)
	if it, live := m.live(a); live {
		m.items[string(a)] = modelItem{version: it.version}
	}
	if !bytes.Equal(a, b) {
		m.items[string(b)] = modelItem{version: version, content: 7, size: 100, expires: expires}
	}
}

// check compares everything that can be read with the model.
func (m *model) check() {
	time.Sleep(5 * time.Millisecond) // until relaxed writes are durable
	now := m.db.Clock().Now()
	want := maps.Clone(m.items)
	maps.DeleteFunc(want, func(_ string, it modelItem) bool { return !now.Before(it.expires) })
	got := make(map[string]modelItem)
	last := ""
	require.NoError(m.t, m.db.Scan(m.t.Context(), nil, nil, func(key, value, _ []byte) bool {
		require.Greater(m.t, string(key), last)
		last = string(key)
		require.True(m.t, item.IsWhole(key, value))
		if it := m.stored(value); now.Before(it.expires) {
			got[last] = it
		}
		return true
	}))
	for _, key := range slices.Concat(slices.Collect(maps.Keys(want)), slices.Collect(maps.Keys(got))) {
		require.Equal(m.t, want[key], got[key], key)
	}
	for i := range 3000 {
		key := fmt.Appendf(nil, "k/%04d", i)
		require.NoError(m.t, m.db.Get(m.t.Context(), key, func(value, _ []byte) error {
			if it, live := want[string(key)]; live {
				require.Equal(m.t, it, m.stored(value))
			} else if value != nil {
				require.False(m.t, now.Before(m.stored(value).expires), "%s", key)
			}
			return nil
		}))
	}
	checked := 0
	_, err := m.db.Check(m.t.Context(), recovery.Checker{
		Report: func(area recovery.Area, key []byte, problem error) { m.t.Fatalf("%d %q: %v", area, key, problem) },
		Item: func(_, value []byte) error {
			if now.Before(m.stored(value).expires) {
				checked++
			}
			return nil
		},
	})
	require.NoError(m.t, err)
	require.Len(m.t, want, checked)
	total := m.db.w.Totals()
	require.GreaterOrEqual(m.t, int(total.Items), len(want)*99/100-5) // one that was replaced just when it ran out counts less than nothing
	require.LessOrEqual(m.t, int(total.Items), 2*len(want)+500, "what has run out counts for a minute at most")
}

func (m *model) stored(value []byte) modelItem {
	return modelItem{
		version: item.Version(value), content: value[len(value)-1], size: len(value),
		expires: time.UnixMicro(item.Expires(value)).UTC(),
	}
}

// crash goes on with a copy of the files as they are now.
func (m *model) crash() {
	dir := m.t.TempDir()
	synctest.Wait() // so that no page is torn: that is another test
	for _, suffix := range []string{"", ".journal"} {
		from, err := os.Open(m.path + suffix)
		if err != nil {
			continue
		}
		to, err := os.Create(filepath.Join(dir, "idem.db"+suffix))
		require.NoError(m.t, err)
		_, err = io.Copy(to, from)
		require.NoError(m.t, err)
		require.NoError(m.t, from.Close())
		require.NoError(m.t, to.Close())
	}
	old := m.db
	m.path = filepath.Join(dir, "idem.db")
	m.open()
	require.NoError(m.t, old.Close())
}

// restore goes on with a snapshot.
func (m *model) restore() {
	made, err := m.db.Snapshot(m.t.Context())
	require.NoError(m.t, err)
	m.path = filepath.Join(m.t.TempDir(), "idem.db")
	to, err := os.Create(m.path)
	require.NoError(m.t, err)
	_, err = io.Copy(to, made)
	require.NoError(m.t, err)
	require.NoError(m.t, to.Close())
	require.NoError(m.t, made.Close())
	old := m.db
	m.open()
	require.NoError(m.t, old.Close())
}

// shrink compacts the store, and goes on with random changes in between.
func (m *model) shrink() {
	require.NoError(m.t, m.db.Shrink(m.t.Context(), func(done, all int64) {
		require.LessOrEqual(m.t, done, all)
		for range m.random.IntN(20) {
			m.apply()
		}
		if m.random.IntN(4) == 0 {
			m.update()
		}
		if m.random.IntN(10) == 0 {
			m.check()
		}
	}))
}

// TestModel makes random changes to a store whose log is so small that runs come and go all the time, with restarts, crashes
// and snapshots.
func TestModel(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	for seed := range torture.Size[uint64](12, 2) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				m := &model{
					t: t, random: rand.New(rand.NewPCG(seed, 3)), path: filepath.Join(t.TempDir(), "idem.db"), items: map[string]modelItem{},
					config: Config{Grace: format.Grace{Period: -1}, SegmentBytes: int64(64<<10) << (seed % 3 * 2), Hooks: Hooks{
						LogAfter: -1 + int(seed%2)*40,
						Tap: func(db *bolt.DB, c *wal.Config) {
							db.NoSync, c.Sync = true, func(*os.File) error { return nil } // for speed: nothing is lost here
						},
					}},
				}
				m.open()
				for range 12000 {
					switch n := m.random.IntN(3000); {
					case n < 2:
						m.check()
					case n == 2:
						require.NoError(t, m.db.Close())
						m.open()
					case n == 3:
						time.Sleep(5 * time.Millisecond) // relaxed writes
						m.crash()
					case n == 4:
						time.Sleep(5 * time.Millisecond) // relaxed writes
						m.restore()
					case n < 10:
						time.Sleep(time.Duration(m.random.IntN(20)) * time.Second)
					case n < 20:
						_, err := m.db.Expire(t.Context(), 1+m.random.IntN(500))
						require.NoError(t, err)
					case n < 23:
						m.shrink()
					case n < 60:
						m.update()
					default:
						m.apply()
					}
				}
				m.check()
				info, err := m.db.Info(t.Context())
				require.NoError(t, err)
				t.Logf("%+v", info)
				require.NoError(t, m.db.Close())
				_, err = os.Stat(m.path + ".journal")
				require.ErrorIs(t, err, os.ErrNotExist)
				m.open()
				m.check()
				require.NoError(t, m.db.Close())
			})
		})
	}
}
