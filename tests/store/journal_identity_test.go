package store_test

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/tests/internal/hook"
)

// TestOldBackup puts an old copy of the file under a journal that has gone on. It
// is refused: what was merged or committed in between is nowhere.
func TestOldBackup(t *testing.T) {
	t.Parallel()
	small := func(t *testing.T, s *idem.BoltStore, from, to int) {
		for i := from; i < to; i++ {
			_, err := s.Create(t.Context(), completed(fmt.Sprintf("k%d", i), faultValue(i, 600)))
			require.NoError(t, err)
		}
	}
	large := func(t *testing.T, s *idem.BoltStore) {
		_, err := s.Create(t.Context(), completed("large", faultValue(1, directBytes)))
		require.NoError(t, err)
	}
	tests := map[string]struct {
		before, after func(t *testing.T, s *idem.BoltStore)
		refused       bool
	}{
		"from before the journal, merged since": {func(*testing.T, *idem.BoltStore) {}, func(t *testing.T, s *idem.BoltStore) { small(t, s, 0, 400) }, true},
		"merged since": {
			func(t *testing.T, s *idem.BoltStore) { small(t, s, 0, 200) },
			func(t *testing.T, s *idem.BoltStore) { small(t, s, 200, 400) }, true},
		"committed to since": {
			func(t *testing.T, s *idem.BoltStore) { small(t, s, 0, 10) },
			func(t *testing.T, s *idem.BoltStore) { large(t, s); small(t, s, 10, 11) }, true},
		"nothing since": {
			func(t *testing.T, s *idem.BoltStore) { small(t, s, 0, 10); large(t, s) },
			func(t *testing.T, s *idem.BoltStore) { small(t, s, 10, 20) }, false},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path, restored := faultPath(t), faultPath(t)
			s := openFault(t, path, hook.WithJournal(idem.BoltConfig{}))
			tt.before(t, s)
			require.NoError(t, hook.WaitForMerge(s))
			copyFile(t, path, restored)
			tt.after(t, s)
			require.NoError(t, hook.WaitForMerge(s))
			copyFile(t, path+wal.Suffix, restored+wal.Suffix)
			want := contents(t, s)
			after, err := idem.OpenBoltStore(t.Context(), restored, idem.BoltConfig{})
			if tt.refused {
				require.ErrorIs(t, err, idem.ErrJournal)
				require.ErrorContains(t, err, "move that journal aside")
				require.ErrorContains(t, err, restored+wal.Suffix)
				require.NoError(t, os.Remove(restored+wal.Suffix))
				if name != "from before the journal, merged since" {
					_, err = idem.OpenBoltStore(t.Context(), restored, idem.BoltConfig{})
					require.ErrorIs(t, err, idem.ErrJournal, "the file says that there was one")
				}
				require.NoError(t, openFault(t, restored, idem.BoltConfig{GiveUpJournal: true}).Close())
				requireSound(t, restored)
				return
			}
			require.NoError(t, err)
			require.Equal(t, want, contents(t, after))
			require.NoError(t, after.Close())
		})
	}
}
