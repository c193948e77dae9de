package job

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlySettledFilesAreRemembered(t *testing.T) {
	path, secret := filepath.Join(t.TempDir(), "input"), []byte("secret")
	require.NoError(t, os.WriteFile(path, []byte("1234"), 0o600))
	written := time.Now()
	synctest.Test(t, func(t *testing.T) {
		read := func(path string) (Input, InputMemory) {
			in, err := InputMemory{}.Read(nil, path)
			require.NoError(t, err)
			return in, InputMemory{secret: secret, memos: memosOf(secret, []Input{in})}
		}
		time.Sleep(time.Until(written))
		_, young := read(path)
		require.Empty(t, young.memos)

		time.Sleep(time.Hour)
		in, memory := read(path)
		require.True(t, memory.Knows(path))
		require.NotContains(t, string(memory.memos[0]), string(in.sum))
		recalled, err := memory.Read(nil, path)
		require.NoError(t, err)
		require.Equal(t, in.Part(), recalled.Part())
		require.False(t, recalled.Learned)
		memory.secret = []byte("another")
		require.False(t, memory.Knows(path))

		_, generated := read("/proc/uptime")
		require.Empty(t, generated.memos)
	})
}
