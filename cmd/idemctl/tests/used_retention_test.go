//go:build unix

package tests

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/stretchr/testify/require"
)

// batch runs each on one item, through the file or its socket, and returns the exit code.
func (u *usedStore) batch(item, word string) int {
	u.ranEach = true
	list := filepath.Join(u.dir, "items")
	require.NoError(u.t, os.WriteFile(list, []byte(item), 0o600))
	code, _, _ := (&shop{u.t, u.dir}).run("each", "--scope", "batch", "--file", list, "--", "echo", word, "{}")
	return code
}

// undo runs the command that purge --backup prints.
func (u *usedStore) undo() {
	require.Zero(u.t, u.batch("a", "old"))
	const everything = "ls --limit 0 -o name --kind func,run,run.chunk,each.command,table,table.unique"
	all, interrupted := u.run(0, everything), u.run(0, "ls --state interrupted -o name")
	var restores []string
	for name, conditions := range map[string]string{"keys": "--state completed,failed,interrupted,retryable", "unique": "--kind table.unique"} {
		file := filepath.Join(u.dir, name+".jsonl")
		restores = append(restores, u.parse(u.run(0, "purge -y -o json --backup "+file+" "+conditions))["restore"])
		info, err := os.Stat(file)
		require.NoError(u.t, err)
		require.Equal(u.t, os.FileMode(0o600), info.Mode().Perm())
	}
	require.Equal(u.t, u.run(0, "ls --kind table -o name"), u.run(0, everything))
	for _, restore := range restores {
		u.run(0, strings.ReplaceAll(strings.TrimPrefix(restore, "idemctl "), "'", ""))
	}
	require.Equal(u.t, all, u.run(0, everything))
	require.Equal(u.t, interrupted, u.run(0, "ls --state interrupted -o name"))
	require.Contains(u.t, u.run(0, "get old/39 --value"), "journal-only")
	require.NotZero(u.t, u.batch("b", "new"), "the changed command is rejected")
	u.requireLargeReplay()
	u.run(0, "purge --scope batch -y") // its times differ between the accesses
}

func (u *usedStore) extend() {
	require.Zero(u.t, u.batch("a", "old"))
	const soon = "ls --limit 0 -o name --expires-within 4y --kind "
	require.NotEmpty(u.t, u.run(0, soon+"run.chunk"))
	interrupted := u.run(0, "ls --state interrupted -o name")
	matched := u.compare(0, "extend --match * --retention 1800d -n", "extended=0", "spared_kinds.fsm=2")["matched"]
	u.compare(0, "extend --match * --retention 1800d -y", "extended="+matched, "changed=0")
	u.compare(0, "extend --match * --retention 1h -y", "extended=0", "sufficient="+matched)
	require.Empty(u.t, u.run(0, soon+"func,run,run.chunk,each.command"))
	require.Equal(u.t, interrupted, u.run(0, "ls --state interrupted -o name"))
	u.requireLargeReplay()
	u.run(0, "purge --state completed,failed,interrupted,retryable -y") // concurrent writes get their versions in any order
}

func (u *usedStore) erase() {
	const erase = "purge --keep-keys "
	all := u.run(0, "ls --limit 0 -o name")
	u.compare(0, erase+"--contains journal-only -n", "matched=1", "erased=0")
	u.compare(0, erase+"--contains journal-only -y", "erased=1", "not_erased=0", "deleted=0")
	u.compare(0, erase+"--contains journal-only -y", "matched=0")
	u.compare(5, erase+"old/0 old/9 -y", "erased=1", "not_erased_keys.0=old/9")
	for range 2 {
		u.compare(5, erase+"--match * -y", "erased=75", "not_erased=13", "spared_kinds.fsm=2", "changed=0")
	}
	require.Equal(u.t, all, u.run(0, "ls --limit 0 -o name"))
	require.Empty(u.t, u.run(0, "ls --kind run.chunk -o name"))
	require.Empty(u.t, u.run(0, "ls --contains newnew -o name")+u.run(0, "ls --error declined -o name"))
	code, out, errOut := (&shop{u.t, u.dir}).run(largeRun()...)
	require.Equal(u.t, 77, code, errOut)
	require.Empty(u.t, out)
	u.run(0, "purge --state completed,failed,interrupted,retryable -y") // concurrent writes get their versions in any order
}

func (u *usedStore) requireLargeReplay() {
	code, out, errOut := (&shop{u.t, u.dir}).run(largeRun()...)
	require.Zero(u.t, code, errOut)
	require.Equal(u.t, 1200000, len(out))
	require.Contains(u.t, errOut, "replayed")
}
