package app

import (
	"fmt"
	"io/fs"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

func TestErrorsNameANetworkFileSystem(t *testing.T) {
	t.Parallel()
	for err, named := range map[error]bool{
		&idem.LockedError{Path: "jobs.db"}:                                  true,
		fmt.Errorf("%w; see idemctl salvage", idem.ErrCorrupt):              true,
		fmt.Errorf("%w; see idemctl --db jobs.db salvage", idem.ErrCorrupt): true,
		&fs.PathError{Op: "read", Path: "jobs.db", Err: syscall.EACCES}:     true,
		&fs.PathError{Op: "open", Path: "list.csv", Err: syscall.EACCES}:    false,
		&fs.PathError{Op: "open", Path: "jobs.db", Err: syscall.EROFS}:      false,
		idem.ErrNotFound: false,
	} {
		var said strings.Builder
		a := &App{Err: &said, Started: true, Flags: GlobalFlags{DB: "jobs.db"}}
		h := &Handle{Path: "jobs.db", app: a}
		require.Equal(t, named, h.isFileFailure(err), err)
		require.Equal(t, err, h.withAdvice(err, networkAdvice("")))
		if named {
			code := a.Report(t.Context(), h.withAdvice(err, networkAdvice("NFS")))
			require.Contains(t, said.String(), "is on NFS")
			require.NotContains(t, said.String(), "salvage")
			require.Equal(t, a.Report(t.Context(), err), code)
		}
	}
}
