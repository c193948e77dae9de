package engine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/checked"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/view/live"
	"github.com/idembolt/idem/internal/engine/writer"
)

const (
	agedItems = format.ShortCensus + 400
	lateItem  = agedItems - 100 // a visitor's opening does not reach its page of the census
)

// agedFile is a store in which one item expires per minute.
type agedFile struct {
	content []byte
	first   time.Time
}

// newAgedFile has an entry of the census for each minute, as single writes leave it.
func newAgedFile(t *testing.T) *agedFile {
	t.Helper()
	f := newPackedFile(t)
	path := corruptFile(t, f.content, nil)
	db := openAged(t, path, Config{Visitor: true})
	require.NoError(t, db.w.Update(writer.Ordinary, func(tx *format.Tx) error {
		all := db.w.Census(tx.Root)
		_, err := checked.Empty(tx.Raw, format.BucketCensus)
		for until, tally := range all {
			err = errors.Join(err, format.Census{until: tally}.Apply(tx.Raw, db.w.Clock))
		}
		return err
	}, nil))
	require.NoError(t, db.Close())
	var err error
	f.content, err = os.ReadFile(path)
	require.NoError(t, err)
	return f
}

// newPackedFile has its census in packs.
func newPackedFile(t *testing.T) *agedFile {
	t.Helper()
	f, path := &agedFile{first: time.Now().Add(time.Hour).Truncate(time.Minute)}, filepath.Join(t.TempDir(), "idem.db")
	db := openAged(t, path, Config{Hooks: Hooks{LogAfter: -1}})
	failures := make(chan error)
	for i := range agedItems {
		go func() { failures <- f.put(t, db, fmt.Sprint("k", i), i) }()
	}
	for range agedItems {
		require.NoError(t, <-failures)
	}
	require.NoError(t, db.Close())
	var err error
	f.content, err = os.ReadFile(path)
	require.NoError(t, err)
	return f
}

func (f *agedFile) expiry(minute int) time.Time {
	return f.first.Add(time.Duration(minute) * time.Minute)
}

func (f *agedFile) put(t *testing.T, db *DB, key string, minute int) error {
	_, _, err := db.Apply(t.Context(), Op{Key: []byte(key), Value: testValue(50, 7), Expires: f.expiry(minute), If: Absent()})
	return err
}

// corrupt writes a copy in which the census entry or the pack of a minute is changed.
func (f *agedFile) corrupt(t *testing.T, minute int, change func(page, key, value []byte)) (path string) {
	t.Helper()
	content := bytes.Clone(f.content)
	meta, err := pagewalk.ReadMeta(bytes.NewReader(content), 1<<62)
	require.NoError(t, err)
	key := binary.BigEndian.AppendUint64(nil, uint64(f.expiry(minute).UnixMicro()))
	it, err := pagewalk.Mapped(content, meta).Root().Readable(format.BucketCensus).Cursor(key).Next()
	require.NoError(t, err)
	change(content[int64(it.Page)*meta.PageSize:][:meta.PageSize], it.Key, it.Value)
	return corruptFile(t, content, nil)
}

func openAged(t *testing.T, path string, c Config) *DB {
	t.Helper()
	c.SegmentBytes = 1 << 20
	db, err := Open(t.Context(), path, c)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	return db
}

func requireTotal(t *testing.T, db *DB, items int) Info {
	t.Helper()
	info, err := db.Info(t.Context())
	require.NoError(t, err)
	require.EqualValues(t, items, info.Items)
	return info
}

func requireCensusLeft(t *testing.T, db *DB) {
	t.Helper()
	info, err := db.BriefInfo(t.Context())
	require.NoError(t, err)
	require.Equal(t, int64(unknownTotal), info.Items)
	require.NoError(t, info.Tolerated)
}

func TestLongCensusStaysInFile(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newAgedFile(t)
		path := corruptFile(t, f.content, nil)
		visitor := openAged(t, path, Config{Visitor: true})
		requireCensusLeft(t, visitor)
		require.NoError(t, f.put(t, visitor, "visitor", lateItem))
		requireTotal(t, visitor, agedItems+1)
		time.Sleep(time.Until(f.expiry(9)) + time.Second)
		summed := requireTotal(t, visitor, agedItems-9)
		require.NoError(t, visitor.Close())

		service := openAged(t, path, Config{Hooks: Hooks{LogAfter: -1}})
		require.True(t, service.Reader().HasCensus())
		require.Equal(t, summed.Bytes, requireTotal(t, service, agedItems-9).Bytes)
		require.NoError(t, f.put(t, service, "logged", lateItem))
		held, _, err := Inspect(t.Context(), path, Config{LockTimeout: -1}, new(live.Session))
		require.NoError(t, err)
		requireCensusLeft(t, held)
		requireTotal(t, held, agedItems-8)
		require.NoError(t, service.Flush(t.Context()))
		requireTotal(t, held, agedItems-8)
		require.NoError(t, held.Close())
	})
}

// A flush moves the census of its segment to that of the file. Info and the limits must count it
// in exactly one of them.
func TestTotalsDuringFlushes(t *testing.T) {
	t.Parallel()
	db := openAged(t, filepath.Join(t.TempDir(), "idem.db"), Config{Hooks: Hooks{LogAfter: -1, Tap: withoutSyncs}})
	f := &agedFile{first: time.Now().Add(time.Hour)}
	for items := 1; items <= 50; items++ {
		require.NoError(t, f.put(t, db, fmt.Sprint("k", items), 0))
		require.True(t, db.Reader().Current().InLog(fmt.Append(nil, "k", items)))
		flushed := make(chan error, 1)
		go func() { flushed <- db.Flush(t.Context()) }()
		for len(flushed) == 0 {
			described, _, err := db.Reader().ReadTotals()
			require.NoError(t, err)
			require.EqualValues(t, items, described.Items, "for Info")
			require.EqualValues(t, items, db.Reader().Totals().Items, "for the limits")
		}
		require.NoError(t, <-flushed)
	}
}

func TestLimitsWithLongCensus(t *testing.T) {
	t.Parallel()
	f := newAgedFile(t)
	used := requireTotal(t, openAged(t, corruptFile(t, f.content, nil), Config{Visitor: true}), agedItems).Used
	db := openAged(t, corruptFile(t, f.content, nil), Config{Visitor: true, MaxBytes: used})
	require.ErrorIs(t, f.put(t, db, "over", 0), storage.ErrFull)
	db = openAged(t, corruptFile(t, f.content, nil), Config{Visitor: true, MaxItems: agedItems + 1})
	require.NoError(t, f.put(t, db, "last", 0))
	require.ErrorIs(t, f.put(t, db, "over", 0), storage.ErrFull)
}

func TestCorruptLongCensus(t *testing.T) {
	t.Parallel()
	f := newAgedFile(t)
	faults := map[string]struct {
		minute int
		change func(page, key, value []byte)
	}{
		"value":       {lateItem, flipValue},
		"page":        {lateItem, func(page, _, _ []byte) { clear(page) }},
		"key":         {lateItem, func(_, key, _ []byte) { key[0] ^= 0x40 }},
		"first value": {0, flipValue},
	}
	writers := map[string]func(t *testing.T, path string, minute int){
		"service": func(t *testing.T, path string, _ int) {
			db := openAged(t, path, Config{})
			require.NoError(t, f.put(t, db, "new", 500))
			require.NoError(t, db.Close())
		},
		"visitor": func(t *testing.T, path string, minute int) {
			db := openAged(t, path, Config{Visitor: true})
			require.NoError(t, f.put(t, db, "new", minute))
			require.NoError(t, db.Close())
		},
		"repair after a write elsewhere": func(t *testing.T, path string, _ int) {
			db := openAged(t, path, Config{Visitor: true})
			require.NoError(t, f.put(t, db, "new", 500))
			require.NoError(t, db.w.Repair(t.Context()))
			require.NoError(t, db.Close())
		},
	}
	logged := func(t *testing.T, path string, minute int) *Sharer {
		s := new(Sharer)
		db, err := s.Open(t.Context(), path, Config{SegmentBytes: 1 << 20, Hooks: Hooks{LogAfter: -1}})
		require.NoError(t, err)
		requireCensusLeft(t, db)
		require.NoError(t, f.put(t, db, "new", minute))
		require.NoError(t, s.Pending(nil)())
		_, inLog := db.Reader().Current().InMemory([]byte("new"))
		require.True(t, inLog)
		return s
	}
	if CanShare {
		writers["sharer"] = func(t *testing.T, path string, minute int) {
			s := logged(t, path, minute)
			defer s.Drop()
			require.NoError(t, s.Leave())
		}
		writers["visitor after a killed sharer"] = func(t *testing.T, path string, minute int) {
			logged(t, path, minute).Drop()
			require.NoError(t, openAged(t, path, Config{Visitor: true}).Close())
		}
	}
	for what, fault := range faults {
		t.Run(what+"/reader", func(t *testing.T) {
			db := openAged(t, f.corrupt(t, fault.minute, fault.change), Config{ReadOnly: true})
			requireCensusLeft(t, db)
			require.Error(t, requireTotal(t, db, agedItems).Tolerated)
			_, found := checkAll(t, db)
			require.NotEmpty(t, found)
		})
		for who, write := range writers {
			t.Run(what+"/"+who, func(t *testing.T) {
				path := f.corrupt(t, fault.minute, fault.change)
				write(t, path, fault.minute)
				db := openAged(t, path, Config{Visitor: true})
				require.NoError(t, requireTotal(t, db, agedItems+1).Tolerated)
				_, found := checkAll(t, db)
				require.Empty(t, found)
				require.NoError(t, db.Get(t.Context(), []byte("new"), func(value, _ []byte) error {
					require.NotNil(t, value)
					return nil
				}))
			})
		}
	}
}

func TestCorruptPack(t *testing.T) {
	t.Parallel()
	f := newPackedFile(t)
	for what, fault := range map[string]func(page, key, value []byte){
		"value":  flipValue,
		"page":   func(page, _, _ []byte) { clear(page) },
		"bucket": func(_, key, _ []byte) { key[7] ^= 1 },
		"number": func(_, key, _ []byte) { key[15] ^= 1 },
	} {
		t.Run(what, func(t *testing.T) {
			reader := openAged(t, f.corrupt(t, lateItem, fault), Config{ReadOnly: true})
			require.Error(t, requireTotal(t, reader, agedItems).Tolerated)
			_, found := checkAll(t, reader)
			require.NotEmpty(t, found)

			const added = agedItems + 1 // enough for a fold
			for _, c := range []Config{{}, {Visitor: true}} {
				path := f.corrupt(t, lateItem, fault)
				db := openAged(t, path, c)
				if c.Visitor {
					b := db.NewBatch(added)
					for i := range added {
						_, _, err := b.Apply(t.Context(), Op{Key: fmt.Append(nil, "new", i), Value: testValue(100, 7), Expires: f.expiry(i), If: Absent()})
						require.NoError(t, err)
					}
					require.NoError(t, b.Commit())
				} else {
					require.NoError(t, f.put(t, db, "new", 0))
				}
				require.NoError(t, db.Close())
				db = openAged(t, path, Config{Visitor: true})
				items := map[bool]int{false: agedItems + 1, true: agedItems + added}[c.Visitor]
				require.NoError(t, requireTotal(t, db, items).Tolerated)
				_, found = checkAll(t, db)
				require.Empty(t, found)
			}
		})
	}
}

func TestExpiryMeetsCorruptCensus(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newAgedFile(t)
		db := openAged(t, f.corrupt(t, 5, flipValue), Config{Visitor: true})
		require.NoError(t, f.put(t, db, "in the tree", 0))
		time.Sleep(time.Until(f.expiry(9)) + time.Second)
		_, err := db.Expire(t.Context(), 100)
		require.NoError(t, err)
		require.NoError(t, requireTotal(t, db, agedItems-10).Tolerated)
	})
}

func TestFlushInStepsMeetsCorruptCensus(t *testing.T) {
	t.Parallel()
	t.Run("one minute", func(t *testing.T) { flushOverCorruptCensus(t, 0) })
	t.Run("a fold", func(t *testing.T) { flushOverCorruptCensus(t, 1) })
}

func flushOverCorruptCensus(t *testing.T, minutesApart int) {
	const logged = 150 // more than one transaction takes
	f := newAgedFile(t)
	path := corruptFile(t, f.content, nil)
	service := openAged(t, path, Config{Hooks: Hooks{LogAfter: -1}})
	for i := range logged {
		require.NoError(t, f.put(t, service, fmt.Sprint("new", i), lateItem+i*minutesApart))
	}
	log, err := os.ReadFile(service.w.LogPath())
	require.NoError(t, err)
	f.content, err = os.ReadFile(path)
	require.NoError(t, err)
	crashed := f.corrupt(t, lateItem, flipValue)
	require.NoError(t, os.WriteFile(crashed+".journal", log, 0o600))
	require.NoError(t, requireTotal(t, openAged(t, crashed, Config{Visitor: true}), agedItems+logged).Tolerated)
}
