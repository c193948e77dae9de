//go:build unix

package tests

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/cli"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/wal"
)

func overwrite(t *testing.T, path string, at int64, data []byte) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	require.NoError(t, err)
	_, err = f.WriteAt(data, at)
	require.NoError(t, errors.Join(err, f.Close()))
}

// destroyHeaders keeps a store from opening, although a salvage loses nothing of it.
func destroyHeaders(t *testing.T, path string) {
	t.Helper()
	overwrite(t, path, 0, make([]byte, 2*os.Getpagesize()))
}

// copyStore copies the file, and the journal if there is one.
func copyStore(t *testing.T, from, to string) {
	t.Helper()
	for _, suffix := range []string{"", wal.Suffix} {
		content, err := os.ReadFile(from + suffix)
		if suffix != "" && errors.Is(err, fs.ErrNotExist) {
			continue
		}
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(to+suffix, content, 0o600))
	}
}

// storeFiles returns a digest of each file whose name begins with path, by the rest of its name.
func storeFiles(t *testing.T, path string) map[string][sha256.Size]byte {
	t.Helper()
	names, err := filepath.Glob(path + "*")
	require.NoError(t, err)
	files := make(map[string][sha256.Size]byte)
	for _, name := range names {
		content, err := os.ReadFile(name)
		require.NoError(t, err)
		files[strings.TrimPrefix(name, path)] = sha256.Sum256(content)
	}
	return files
}

// shopAfterKill has the store of a killed service, with charges in both the file and the journal.
func shopAfterKill(t *testing.T) (s *shop, path string) {
	t.Helper()
	s = newShop(t)
	path, served := filepath.Join(s.dir, "idem.db"), filepath.Join(t.TempDir(), "idem.db")
	guard, err := idem.Open(served)
	require.NoError(t, err)
	require.Equal(t, gapCharges, makeGapCharges(t, guard, nil))
	copyStore(t, served, path)
	require.NoError(t, guard.Close())
	require.FileExists(t, path+wal.Suffix)
	return s, path
}

func requireNoChargeRuns(t *testing.T, path string) {
	t.Helper()
	guard, err := idem.Open(path)
	require.NoError(t, err)
	require.Zero(t, makeGapCharges(t, guard, nil))
	require.NoError(t, guard.Close())
}

// salvage destroys the headers of a copy, because the store itself is compared afterwards.
func (u *usedStore) salvage() {
	switch {
	case u.addr != "":
		u.run(2, "salvage --in-place")
	case u.parse(u.run(0, "info -o json"))["held"] == "true":
		u.run(6, "salvage --in-place --lock-timeout 0")
	default:
		u.run(0, "salvage --in-place")
		path := filepath.Join(u.dir, "copy.db")
		copyStore(u.t, filepath.Join(u.dir, "idem.db"), path)
		destroyHeaders(u.t, path)
		for range 2 {
			u.run(0, "salvage --in-place --db $DIR/copy.db")
			for _, command := range []string{"ls --limit 0", "get old/39", "get run/large", "outbox ls --parked", "fsm show parcel/new"} {
				want, got := u.run(0, command+" -o json"), u.run(0, command+" -o json --db $DIR/copy.db")
				require.Empty(u.t, u.parse(got).differences(u.parse(want)), command)
			}
		}
	}
}

// A store that the right journal or a newer release could still read completely is not replaced.
func TestSalvageInPlaceGivesNothingUp(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		harm   func(t *testing.T, path string)
		remedy string
	}{
		"a missing journal": {func(t *testing.T, path string) { require.NoError(t, os.Remove(path+wal.Suffix)) }, "put (it|the store's journal) back"},
		"another journal":   {useOtherJournal, "restore the matching store file|put the store's journal back"},
		"a newer journal":   {func(t *testing.T, path string) { overwrite(t, path+wal.Suffix, 11, []byte{99}) }, "newer release.*salvage NEW"},
		"a newer record":    {writeNewerRecord, "Try: a newer release"},
	} {
		for headers, destroyed := range map[string]bool{"sound headers": false, "destroyed headers": true} {
			t.Run(name+"/"+headers, func(t *testing.T) {
				t.Parallel()
				s, path := shopAfterKill(t)
				c.harm(t, path)
				if destroyed {
					destroyHeaders(t, path)
				}
				before := storeFiles(t, path)
				code, _, errOut := s.run("salvage", "--in-place")
				require.Equal(t, 1, code, errOut)
				require.Contains(t, errOut, "nothing was changed")
				require.Regexp(t, c.remedy, errOut)
				require.NotContains(t, errOut, "--in-place")
				require.Equal(t, before, storeFiles(t, path))
			})
		}
	}
}

func useOtherJournal(t *testing.T, path string) {
	_, other := shopAfterKill(t)
	require.NoError(t, os.Rename(other+wal.Suffix, path+wal.Suffix))
}

// writeNewerRecord gives a record an unknown format and a matching checksum. It commits nothing,
// because without the headers a salvage could not distinguish that commit from the one before.
func writeNewerRecord(t *testing.T, path string) {
	db, err := bolt.Open(path, 0o600, &bolt.Options{ReadOnly: true})
	require.NoError(t, err)
	key := []byte("charge/0")
	var old []byte
	err = db.View(func(tx *bolt.Tx) error {
		old = bytes.Clone(tx.Bucket(format.BucketTree).Get(key))
		return nil
	})
	require.NoError(t, errors.Join(err, db.Close()))
	newer := append([]byte{99}, old[1:]...)
	item.Stamp(key, newer, item.Version(old), item.Expires(old))
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, bytes.ReplaceAll(content, old, newer), 0o600))
}

// The advice for a journal of an unknown format must not be the flag that rejects it.
func TestSalvageAdviceForNewerJournal(t *testing.T) {
	t.Parallel()
	s, path := shopAfterKill(t)
	overwrite(t, path+wal.Suffix, 11, []byte{99})
	for _, command := range []string{"check", "ls"} {
		_, _, errOut := s.run(command)
		require.Regexp(t, "idemctl salvage NEW\n$", errOut)
		require.NotContains(t, errOut, "--in-place")
	}
}

// One call replaces the store. The others must not salvage its copy, nor set that aside.
func TestConcurrentSalvagesInPlace(t *testing.T) {
	t.Parallel()
	s, path := shopAfterKill(t)
	destroyHeaders(t, path)
	before := storeFiles(t, path)
	var calls []*child
	for range 4 {
		calls = append(calls, s.start("salvage", "--in-place", "--lock-timeout", "1m"))
	}
	salvages := 0
	for _, c := range calls {
		code, out := c.end(t)
		require.Zero(t, code, c.err)
		salvages += strings.Count(out, "Salvaged ")
	}
	require.Equal(t, 1, salvages)
	require.Equal(t, before, storeFiles(t, path+".before-restore"))
	requireNoChargeRuns(t, path)
}

func TestSalvageReportsLostBucketsBesideLostKeys(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "idem.db")
	guard, err := idem.Open(path)
	require.NoError(t, err)
	require.Equal(t, gapCharges, makeGapCharges(t, guard, nil))
	require.NoError(t, guard.Close())
	db, err := bolt.Open(path, 0, &bolt.Options{ReadOnly: true})
	require.NoError(t, err)
	var root int64
	require.NoError(t, db.View(func(tx *bolt.Tx) error {
		root = int64(tx.Cursor().Bucket().Root())
		return nil
	}))
	require.NoError(t, db.Close())
	overwrite(t, path, root*int64(os.Getpagesize()), make([]byte, os.Getpagesize()))

	var out strings.Builder
	args := []string{"salvage", "--in-place", "--db", path}
	code := cli.Run(t.Context(), args, strings.NewReader(""), &out, &out, func(string) string { return "" })
	require.Equal(t, 4, code, out.String())
	require.Contains(t, out.String(), "Rejected:")
	require.Contains(t, out.String(), "application buckets and outbox events may be missing")
}
