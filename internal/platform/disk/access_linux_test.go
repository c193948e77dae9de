//go:build amd64

package disk

import (
	"encoding/binary"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/idembolt/idem/internal/testkit/needs"
)

// Each user has a primary group with the same number, and belongs to team.
const owner, member, monitor, team, strangers = 61001, 61002, 61003, 61010, 61011

type copyCase struct {
	purpose    AccessPurpose
	user       int
	filtered   bool // by a filter that kills a caller of chown
	old, want  rights
	acl        bool // on the old file
	defaultACL bool // on the directory
	locksOut   bool // Copy returns an error
	killed     bool
}

var (
	private = rights{owner, owner, 0o600}
	shared  = rights{owner, team, 0o660}
	watched = rights{owner, owner, 0o640}
)

var copyCases = map[string]copyCase{
	"nothing differs":             {purpose: ForReplacement, user: owner, filtered: true, old: private, want: private},
	"only the mode differs":       {user: owner, filtered: true, old: watched, want: watched},
	"second group":                {user: owner, old: shared, want: shared},
	"second group, filtered":      {user: owner, filtered: true, old: shared, want: private, locksOut: true},
	"foreign group":               {user: owner, old: rights{owner, strangers, 0o644}, want: private, locksOut: true},
	"foreign group has no access": {purpose: ForReplacement, user: owner, filtered: true, old: rights{owner, strangers, 0o600}, want: private},
	"member":                      {user: member, old: shared, want: rights{member, team, 0o660}, locksOut: true},
	"member of a read-only owner": {user: member, old: rights{owner, team, 0o460}, want: rights{member, team, 0o660}, locksOut: true},
	"member's fence, filtered":    {purpose: ForSidecar, user: member, filtered: true, old: shared, want: rights{member, member, 0o600}, locksOut: true},
	"root":                        {old: shared, want: shared},
	"root's journal, filtered":    {filtered: true, old: shared, want: rights{mode: 0o600}, locksOut: true},
	"root's fence, filtered":      {purpose: ForSidecar, filtered: true, old: private, killed: true},
	"replacement, filtered":       {purpose: ForReplacement, user: owner, filtered: true, old: shared, killed: true},
	"ACL":                         {user: owner, filtered: true, old: watched, want: watched, acl: true},
	"ACL of a replacement":        {purpose: ForReplacement, old: watched, want: watched, acl: true},
	"default ACL":                 {user: owner, old: watched, want: watched, defaultACL: true},
}

const caseVariable = "IDEM_TEST_ACCESS"

func TestCopy(t *testing.T) {
	needs.Root(t)
	if c, isChild := copyCases[os.Getenv(caseVariable)]; isChild {
		c.copyAsUser(t)
		return
	}
	self, err := os.Executable()
	require.NoError(t, err)
	for name, c := range copyCases {
		t.Run(name, func(t *testing.T) {
			dir := needs.SocketDir(t)
			old, made := filepath.Join(dir, "old"), filepath.Join(dir, "new")
			require.NoError(t, os.Chmod(dir, 0o777))
			create(t, old, c.old)
			if c.acl {
				admitMonitor(t, old, aclAttribute)
			}
			if c.defaultACL {
				admitMonitor(t, dir, "system.posix_acl_default")
			}
			child := exec.CommandContext(t.Context(), self, "-test.run=^TestCopy$")
			child.Dir, child.Env = dir, append(os.Environ(), caseVariable+"="+name)
			out, err := child.CombinedOutput()
			if c.killed {
				require.ErrorContains(t, err, syscall.SIGSYS.String())
				return
			}
			require.NoError(t, err, string(out))
			info, err := os.Stat(made)
			require.NoError(t, err)
			require.Equal(t, c.want, rightsOf(info))
			acl, err := readACL(made)
			require.NoError(t, err)
			require.Equal(t, c.acl, acl != nil)
			require.False(t, HasWiderAccess(made, old))
		})
	}
}

func TestIsWider(t *testing.T) {
	needs.Root(t)
	path, other := filepath.Join(t.TempDir(), "path"), filepath.Join(t.TempDir(), "other")
	create(t, other, watched)
	for r, want := range map[rights]bool{private: false, watched: false, {owner, owner, 0o644}: true, {owner, team, 0o640}: true, {member, team, 0o600}: false} {
		create(t, path, r)
		require.Equal(t, want, HasWiderAccess(path, other), r)
	}
	create(t, path, watched)
	admitMonitor(t, path, aclAttribute)
	require.True(t, HasWiderAccess(path, other))
}

func create(t *testing.T, path string, r rights) {
	t.Helper()
	require.NoError(t, os.WriteFile(path, nil, 0o600))
	require.NoError(t, os.Chown(path, r.uid, r.gid))
	require.NoError(t, os.Chmod(path, r.mode))
}

func (c copyCase) copyAsUser(t *testing.T) {
	require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_CORE, &syscall.Rlimit{}))
	require.NoError(t, syscall.Setgroups([]int{team}))
	require.NoError(t, syscall.Setgid(c.user))
	require.NoError(t, syscall.Setuid(c.user))
	if c.filtered {
		killOnChown(t)
	}
	old, err := os.Stat("old")
	require.NoError(t, err)
	f, err := os.OpenFile("new", os.O_CREATE|os.O_WRONLY, 0o600)
	require.NoError(t, err)
	err = CopyAccess(f, "old", old, c.purpose)
	require.Equal(t, c.locksOut, err != nil, err)
	require.NoError(t, f.Close())
}

// killOnChown filters the system calls of the calling goroutine.
func killOnChown(t *testing.T) {
	runtime.LockOSThread()
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the call
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FCHOWN, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_KILL_PROCESS},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	require.NoError(t, unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0))
	_, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&program)))
	require.Zero(t, errno)
}

// admitMonitor sets an ACL that lets monitor read, but not the group.
func admitMonitor(t *testing.T, path, attribute string) {
	t.Helper()
	const version, forOwner, forUser, forGroup, mask, forOthers = 2, 1, 2, 4, 16, 32
	acl, err := binary.Append([]byte{version, 0, 0, 0}, binary.LittleEndian, []struct {
		Tag, Permissions uint16
		ID               int32
	}{{forOwner, 6, -1}, {forUser, 4, monitor}, {forGroup, 0, -1}, {mask, 4, -1}, {forOthers, 0, -1}})
	require.NoError(t, err)
	if err := unix.Setxattr(path, attribute, acl, 0); err != nil {
		needs.Missing(t, "this test needs a file system with ACLs: %v", err)
	}
}
