//go:build unix

package live

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/pagewalk"
)

// hurried returns a reader, and a function with which the holder makes a commit that takes a second.
func hurried(t *testing.T) (*Store, func()) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "idem.db")
	db, err := bolt.Open(path, 0o600, &bolt.Options{NoSync: true})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	require.NoError(t, db.Update(func(tx *bolt.Tx) error {
		b, err := tx.CreateBucket([]byte("app"))
		require.NoError(t, err)
		require.NoError(t, b.Put([]byte("large"), make([]byte, 3*copiedAtOnce)))
		return format.CreateBuckets(tx, time.Now(), nil)
	}))
	s, err := new(Session).Open(path, Config{Source: clock.System(nil)})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Close()) })
	return s, func() {
		time.Sleep(time.Second)
		require.NoError(t, db.Update(func(*bolt.Tx) error { return nil }))
	}
}

// interrupting calls commit whenever a copy looks at its context.
type interrupting struct {
	context.Context //nolint:containedctx // it is a context
	commit          func()
}

func (c interrupting) Err() error {
	c.commit()
	return nil
}

func TestACopyGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, commit := hurried(t)
		path := filepath.Join(t.TempDir(), "copy.db")
		_, _, err := s.Copy(interrupting{t.Context(), commit}, path)
		require.ErrorIs(t, err, ErrBusy)
		require.NoError(t, os.Remove(path))
		_, _, err = s.Copy(t.Context(), path)
		require.NoError(t, err)
	})
}

func TestAnOvertakenReadIsRepeatedAndThenGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, commit := hurried(t)
		read := func(overtaken int) error {
			return s.Read(func(root pagewalk.Bucket) error {
				if overtaken--; overtaken >= 0 {
					commit()
				}
				_, err := root.Readable([]byte("app")).Get([]byte("large"), nil)
				return err
			})
		}
		require.NoError(t, read(3))
		require.ErrorIs(t, read(100), ErrBusy)
		require.NoError(t, read(0))
	})
}
