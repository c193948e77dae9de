package corruption_test

import (
	"bytes"
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/recovery"
	"github.com/idembolt/idem/internal/testkit/stored"
	"github.com/idembolt/idem/internal/testkit/torture"
	"github.com/idembolt/idem/tests/internal/hook"
)

// writeEarlier is write with the name that earlier releases gave the journal.
func (m image) writeEarlier(t *testing.T) string {
	t.Helper()
	path := m.write(t, hook.MemoryDir(t))
	require.NoError(t, os.Rename(path+".journal", path+"-wal"))
	return path
}

// TestSalvageEarlierFormats salvages files of formats 1 and 2, whole and with a page zeroed.
func TestSalvageEarlierFormats(t *testing.T) {
	t.Parallel()
	for _, name := range []string{
		"store/testdata/killed-v1/idem.db", "store/testdata/merging-v1/idem.db", "upgrade/testdata/eda1c37/killed.db", "upgrade/testdata/ad5e184/killed.db",
	} {
		m := image{file: stored.Fixture(t, "../"+name+".gz"), journal: stored.Fixture(t, "../"+name+"-wal.gz")}
		c := config()
		c.ReadOnly = true
		old, err := idem.OpenBoltStore(t.Context(), m.writeEarlier(t), c)
		require.NoError(t, err)
		want, secret := make(map[string][]byte), old.Secret()
		require.NoError(t, idem.Internal.Engine(old).Scan(t.Context(), nil, nil, func(key, value, _ []byte) bool {
			want[string(key)] = bytes.Clone(value)
			return true
		}))
		require.NoError(t, old.Close())
		require.NotEmpty(t, want)

		const page = 4096
		roots := []int{u64(m.file[32:]), u64(m.file[page+32:])}
		for _, zeroed := range torture.Size(append(roots, -1, 0, 1, 5), []int{-1}) {
			t.Run(fmt.Sprint(name, "/", zeroed), func(t *testing.T) {
				m := m
				if m.file = bytes.Clone(m.file); zeroed >= 0 {
					clear(m.file[zeroed*page:][:page])
				}
				path := m.writeEarlier(t)
				report, err := recovery.Salvage(t.Context(), path, path+".new")
				require.NoError(t, err)
				s, err := idem.OpenBoltStore(t.Context(), path+".new", c) // read-only: nothing expires
				require.NoError(t, err)
				defer func() { require.NoError(t, s.Close()) }()
				require.Equal(t, secret, s.Secret())
				if zeroed < 2 {
					require.Equal(t, len(want), report.Records, report.Problems)
				}
				for key, value := range want {
					expired := item.Expires(value) < s.Now().UnixMicro() // and so has its lost range
					requireDetected(t, "get", idem.Internal.Engine(s).Get(t.Context(), []byte(key), func(got, _ []byte) error {
						require.True(t, bytes.Equal(value, got) || zeroed >= 2 && expired, key)
						return nil
					}))
				}
			})
		}
	}
}
