//go:build !windows

package engine

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/wal"
)

// After Shrink, exactly the current values can be found in the raw bytes, however few have become obsolete.
func TestShrinkErases(t *testing.T) {
	t.Parallel()
	marker := regexp.MustCompile(`BODY-\d{6}`)
	synctest.Test(t, func(t *testing.T) {
		random, path := rand.New(rand.NewPCG(1, 2)), filepath.Join(t.TempDir(), "idem.db")
		open := func(visitor bool) *DB {
			db, err := Open(t.Context(), path, Config{SegmentBytes: 1 << 16, Visitor: visitor, Hooks: Hooks{
				LogAfter: -1,
				Tap:      func(db *bolt.DB, c *wal.Config) { db.NoSync, c.Sync = true, func(*os.File) error { return nil } },
			}})
			require.NoError(t, err)
			return db
		}
		db, bodies, versions, serial := open(false), map[int]string{}, map[int]uint64{}, 0
		put := func(key int, life time.Duration) { // removes the key if life is 0
			op := Op{Key: fmt.Append(nil, key), If: Absent(), Expires: db.Clock().Now().Add(life)}
			if bodies[key] != "" {
				op.If = At(versions[key])
			}
			serial++
			bodies[key] = fmt.Sprintf("BODY-%06d", serial)
			if size := 200; life > 0 {
				if random.IntN(40) == 0 {
					size = format.DirectBytes
				}
				op.Value = append(testValue(size, 7), bodies[key]...)
			}
			version, _, err := db.Apply(t.Context(), op)
			require.NoError(t, err)
			if versions[key] = version; life <= time.Second {
				delete(bodies, key)
			}
		}
		const long = 1000 * time.Hour
		for key := range 600 {
			put(key, long)
		}
		for round := range 12 {
			put(round, []time.Duration{0, time.Second, long}[round%3])
			time.Sleep(time.Minute)
			put(1000+serial, long)
			if round >= 9 {
				require.NoError(t, db.Close())
				db = open(true)
			}
			_, err := db.Expire(t.Context(), 10)
			require.NoError(t, err)
			require.NoError(t, db.Shrink(t.Context(), func(int64, int64) { put(1000+serial, long) }))
			synctest.Wait()
			left := asKilled(t, path)
			file, err := os.ReadFile(left)
			require.NoError(t, err)
			journal, _ := os.ReadFile(left + wal.Suffix) // a visitor has none
			for _, raw := range [][]byte{bytes.Join([][]byte{file, journal}, nil), snapshotBytes(t, db)} {
				found := map[string]bool{}
				for _, body := range marker.FindAll(raw, -1) {
					found[string(body)] = true
				}
				for _, body := range bodies {
					require.True(t, found[body], body)
					delete(found, body)
				}
				require.Empty(t, found, "round %d", round)
			}
			require.Contains(t, keysAt(t, left, true), fmt.Sprint(999+serial), "the erased journal still recovers")
		}
		require.NoError(t, db.Close())
	})
}
