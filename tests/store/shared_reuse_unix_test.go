//go:build unix

package store_test

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// createDirectly commits records to the file, without a journal.
func createDirectly(t *testing.T, path string, ids ...string) {
	t.Helper()
	s, err := idem.OpenTransient(t.Context(), path, idem.BoltConfig{})
	require.NoError(t, err)
	createIDs(t, s, ids...)
}

// A sharer begins with a read-only opening, whose findings hold only while the file is unchanged.
func TestFirstWriteOfASharerContinuesTheCurrentFile(t *testing.T) {
	writes := map[string]func(*testing.T, *idem.TransientStore, func(idem.Store)){
		"call": func(_ *testing.T, s *idem.TransientStore, write func(idem.Store)) { write(s) },
		"use": func(t *testing.T, s *idem.TransientStore, write func(idem.Store)) {
			require.NoError(t, s.Use(t.Context(), func(file *idem.BoltStore) error { write(file); return nil }))
		},
	}
	changes := map[string]func(t *testing.T, path string){
		"none":   func(*testing.T, string) {},
		"commit": func(t *testing.T, path string) { createDirectly(t, path, "b") },
		"replaced": func(t *testing.T, path string) {
			createDirectly(t, path+".new", "b")
			require.NoError(t, os.Rename(path+".new", path))
		},
	}
	for how, through := range writes {
		for name, change := range changes {
			t.Run(how+"/"+name, func(t *testing.T) {
				path, c := sharedSetup(t)
				createDirectly(t, path, "a")
				s := openSharer(t, path, c)
				change(t, path)
				through(t, s, func(s idem.Store) { createIDs(t, s, "c") })
				want := map[string][]string{"none": {"a", "c"}, "commit": {"a", "b", "c"}, "replaced": {"b", "c"}}[name]
				requireIDs(t, openSharer(t, path, c), want...) // through the journal, which names its store
				require.NoError(t, s.Close())

				file := openFault(t, path, idem.BoltConfig{})
				requireIDs(t, file, want...)
				var last uint64
				for rec, err := range file.Scan(t.Context(), idem.Query{}) {
					require.NoError(t, err)
					require.Greater(t, rec.Version, last)
					last = rec.Version
				}
				info, err := file.Info(t.Context())
				require.NoError(t, err)
				require.EqualValues(t, len(want), info.Records)
			})
		}
	}
}

// After many reads a sharer skips the tree for keys that it does not have.
func TestBusySharerFindsEveryKeyOfTheTree(t *testing.T) {
	path, _ := sharedSetup(t)
	var ids []string
	for i := range 100 { // more than the first attempts to learn them accept
		ids = append(ids, fmt.Sprintf("%03d", i))
	}
	createDirectly(t, path, ids...)
	s := openSharer(t, path, idem.BoltConfig{})
	readAll := func() {
		t.Helper()
		for range 3 {
			for _, id := range ids {
				_, err := s.Get(t.Context(), faultKey(id))
				require.NoError(t, err, id)
			}
		}
	}
	readAll()
	for _, id := range []string{"reopens", "keeps the opening"} {
		createIDs(t, s, id)
		ids = append(ids, id)
		readAll()
	}
	createDirectly(t, path, "other")
	ids = append(ids, "other")
	readAll()
}
