package store_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// TestDamagedBucketPages damages every pointer between the pages that lead to the
// buckets. A circle of them would end this process, by a stack that is full.
func TestDamagedBucketPages(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	path := faultFile(t, 3, 10)
	inFile(t, path, func(tx *bolt.Tx) error {
		for i := range 60 { // with long names, so that branches lead to branches
			if _, err := tx.CreateBucket(fmt.Appendf(nil, "%02d%s", i, strings.Repeat("x", 900))); err != nil {
				return err
			}
		}
		return nil
	})
	whole, err := os.ReadFile(path)
	require.NoError(t, err)
	meta, err := pagewalk.ReadMeta(bytes.NewReader(whole), math.MaxUint64)
	require.NoError(t, err)
	pointers := branchPointers(whole, meta, meta.Root)
	require.Greater(t, len(pointers), 15)
	for at, page := range pointers {
		for name, to := range map[string]uint64{"itself": page, "the root": meta.Root, "behind the end": meta.Pages, "the header": 0} {
			damaged := bytes.Clone(whole)
			binary.NativeEndian.PutUint64(damaged[at:], to)
			require.NoError(t, os.WriteFile(path, damaged, 0o600))
			for _, c := range []idem.BoltConfig{{}, {ReadOnly: true}, idem.Internal.Visitor(idem.BoltConfig{})} {
				_, err := idem.OpenBoltStore(t.Context(), path, c)
				require.ErrorIs(t, err, idem.ErrCorrupt, "page %d points at %s", page, name)
			}
		}
	}
	require.NoError(t, os.WriteFile(path, whole, 0o600))
	require.NoError(t, openFault(t, path, idem.BoltConfig{}).Close())
}

// branchOfRecords makes a file whose records have a branch page, and returns its path, its
// bytes, and where in them that page begins. A visitor writes it: a service would move them.
func branchOfRecords(t *testing.T) (path string, whole []byte, at int) {
	t.Helper()
	path = faultPath(t)
	s := openFault(t, path, idem.Internal.Visitor(idem.BoltConfig{}))
	for i := range 100 {
		_, err := s.Create(t.Context(), completed(fmt.Sprintf("k%d", i), faultValue(i, 1000)))
		require.NoError(t, err)
	}
	require.NoError(t, s.Close())
	inFile(t, path, func(tx *bolt.Tx) error { at = int(tx.Bucket(bucketRecords).Root()) * os.Getpagesize(); return nil })
	whole, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, uint16(1), binary.NativeEndian.Uint16(whole[at+8:]), "it is no branch")
	return path, whole, at
}

// TestDamagedFirstPages has the first branch page of the records point at itself. Only the records of the first leaf fail.
func TestDamagedFirstPages(t *testing.T) {
	t.Parallel()
	path, whole, at := branchOfRecords(t)
	binary.NativeEndian.PutUint64(whole[at+16+8:], uint64(at/os.Getpagesize()))
	for _, c := range []idem.BoltConfig{{}, {ReadOnly: true}, idem.Internal.Visitor(idem.BoltConfig{})} {
		require.NoError(t, os.WriteFile(path, whole, 0o600))
		s := openFault(t, path, c)
		get := func(id string) error { _, err := s.Get(t.Context(), completed(id, "").Key); return err }
		require.ErrorIs(t, get("k0"), idem.ErrCorrupt)
		require.NoError(t, get("k50"))
		require.ErrorIs(t, get("k00"), idem.ErrNotFound, "the expiry index proves it absent")
		require.NoError(t, s.Close())
	}
}

// TestRecordsOutOfOrder swaps two pages of records: a scan, which goes on from the last key that
// it has seen, must end.
func TestRecordsOutOfOrder(t *testing.T) {
	t.Parallel()
	path, whole, at := branchOfRecords(t)
	first, second := whole[at+16+8:][:8], whole[at+16+16+8:][:8]
	for i := range first {
		first[i], second[i] = second[i], first[i]
	}
	require.NoError(t, os.WriteFile(path, whole, 0o600))
	s := openFault(t, path, idem.BoltConfig{ReadOnly: true})
	var err error
	var keys []idem.Key
	for rec, failed := range s.Scan(t.Context(), idem.Query{}) {
		require.NotContains(t, keys, rec.Key)
		if keys = append(keys, rec.Key); failed != nil {
			err = failed
		}
	}
	require.ErrorIs(t, err, idem.ErrCorrupt)
	require.Contains(t, keys, completed("k50", "").Key)
}

// branchPointers returns where in the file the branch pages below a page name others, and
// the page that does.
func branchPointers(file []byte, meta pagewalk.Meta, id uint64) map[int]uint64 {
	const branch, header, element = 1, 16, 16
	start := int(id) * int(meta.PageSize)
	page, pointers := file[start:], make(map[int]uint64)
	if binary.NativeEndian.Uint16(page[8:]) != branch {
		return pointers
	}
	for i := range int(binary.NativeEndian.Uint16(page[10:])) {
		at := header + i*element + 8
		pointers[start+at] = id
		for at, below := range branchPointers(file, meta, binary.NativeEndian.Uint64(page[at:])) {
			pointers[at] = below
		}
	}
	return pointers
}
