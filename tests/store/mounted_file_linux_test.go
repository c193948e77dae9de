package store_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/tests/internal/hook"
)

// mountAlone mounts a file in another directory, as a container runtime does, and returns its path there.
func mountAlone(t *testing.T, host string) string {
	t.Helper()
	inside := faultPath(t)
	require.NoError(t, os.WriteFile(inside, nil, 0o600))
	require.NoError(t, unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""))
	require.NoError(t, unix.Mount(host, inside, "", unix.MS_BIND, ""))
	t.Cleanup(func() { require.NoError(t, unix.Unmount(inside, unix.MNT_DETACH)) })
	fmt.Println(faultInjected)
	return inside
}

// killedWithJournal returns a store whose record k0 is only in a journal that sharers could continue.
func killedWithJournal(t *testing.T) string {
	t.Helper()
	live, killed := faultPath(t), faultPath(t)
	s, err := idem.OpenTransient(t.Context(), live, hook.WithJournal(idem.BoltConfig{KeepOpen: true}))
	require.NoError(t, err)
	_, err = s.Create(t.Context(), completed("k0", faultValue(0, 10)))
	require.NoError(t, err)
	copyFile(t, live, killed)
	copyFile(t, live+".journal", killed+".journal")
	require.NoError(t, s.Close())
	return killed
}

// A file that is mounted alone is complete at all times, because its directory may vanish.
func TestMountedFileNeedsNoJournal(t *testing.T) {
	if !isFaultChild(t) {
		t.Parallel()
		runDiskFull(t)
		return
	}
	const keys = 60 // both kinds of writer would have begun a journal
	for name, open := range map[string]func(string, ...idem.Option) (*idem.Guard, error){"Open": idem.Open, "OpenShared": idem.OpenShared} {
		t.Run(name, func(t *testing.T) {
			host := killedWithJournal(t)
			inside := mountAlone(t, host)
			copyFile(t, host+".journal", inside+".journal")
			g, err := open(inside)
			require.NoError(t, err)
			defer func() { require.NoError(t, g.Close()) }()
			require.NoFileExists(t, inside+".journal")

			for i := 1; i < keys; i++ {
				_, err := g.Store().Create(t.Context(), completed(fmt.Sprint("k", i), faultValue(i, 10)))
				require.NoError(t, err)
			}
			names, err := os.ReadDir(filepath.Dir(inside))
			require.NoError(t, err)
			require.Len(t, names, 1)
			killed := faultPath(t)
			copyFile(t, host, killed)
			requireAll(t, openFault(t, killed, idem.BoltConfig{}), 0, keys, 10)
		})
	}
}

func TestMountedFileReportsTheMount(t *testing.T) {
	if !isFaultChild(t) {
		t.Parallel()
		runDiskFull(t)
		return
	}
	host := killedWithJournal(t)
	inside := mountAlone(t, host)
	_, err := idem.Open(inside)
	require.ErrorIs(t, err, idem.ErrJournal)
	require.ErrorContains(t, err, "next to the original file")

	requireSound(t, host) // applies the journal
	s := openFault(t, inside, hook.WithJournal(idem.BoltConfig{}))
	_, err = s.Create(t.Context(), completed("k1", faultValue(1, 10)))
	require.NoError(t, err)
	requireAll(t, s, 0, 2, 10)
	info, err := s.Info(t.Context())
	require.NoError(t, err)
	require.Contains(t, info.NoJournal, "mount its directory")
}
