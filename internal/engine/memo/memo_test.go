package memo

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/pagewalk"
)

var commit = pagewalk.Meta{PageSize: 4096, Pages: 3, TxID: 7}

// memoryFile counts the bytes that are read from it.
type memoryFile struct {
	data []byte
	read int
}

func newFile() *memoryFile { return &memoryFile{data: make([]byte, commit.Size())} }

func (f *memoryFile) ReadAt(b []byte, offset int64) (int, error) {
	f.read += len(b)
	return bytes.NewReader(f.data).ReadAt(b, offset)
}

func (f *memoryFile) WriteAt(b []byte, offset int64) (int, error) {
	f.data = append(f.data, make([]byte, max(0, int(offset)+len(b)-len(f.data)))...)
	return copy(f.data[offset:], b), nil
}

func (f *memoryFile) memo() *Memo { return Read(f, commit, new(Memo)) }

func (f *memoryFile) append(keys map[string][]byte) bool {
	return f.memo().Append(f, format.Counts{Keys: keys}, joiner{})
}

// joiner adds counts by sorting their bytes.
type joiner struct{ format.Counter }

func (joiner) AddKey(sum, delta []byte) []byte {
	return slices.Sorted(slices.Values(slices.Concat(sum, delta)))
}

func counted(keys int, delta string) map[string][]byte {
	counts := make(map[string][]byte)
	for n := range keys {
		counts[fmt.Sprint("key/", n)] = []byte(delta)
	}
	return counts
}

func TestEveryCountIsAddedOnce(t *testing.T) {
	f, hours := newFile(), map[int64]format.HourCounts{1: []byte("h")}
	require.True(t, f.memo().SetHead(f, format.Counts{Keys: counted(2, "a")}))
	require.False(t, f.memo().SetHead(f, format.Counts{Keys: counted(3000, "x")}))
	require.True(t, f.append(counted(3000, "b")))
	earlier := f.memo()
	require.Same(t, earlier, Read(f, commit, earlier))
	require.True(t, f.memo().SetHead(f, format.Counts{Keys: map[string][]byte{"key/9": []byte("e")}}))
	require.True(t, f.append(counted(3, "c")))
	require.True(t, f.memo().SetHead(f, format.Counts{Keys: counted(1, "d"), Hours: hours}))

	want := counted(3000, "b")
	want["key/0"], want["key/1"], want["key/2"], want["key/9"] = []byte("abcd"), []byte("abc"), []byte("bc"), []byte("be")
	m := Read(f, commit, earlier)
	f.read = 0
	require.Equal(t, want["key/0"], m.AddKey(nil, []byte("key/0"), joiner{}))
	require.Less(t, f.read, 512, "one lookup reads only its slots")
	for key, sum := range want {
		require.Equal(t, sum, m.AddKey(nil, []byte(key), joiner{}), key)
	}
	require.Nil(t, m.AddKey(nil, []byte("key/absent"), joiner{}))
	require.Equal(t, format.Counts{Keys: want, Hours: hours}, f.memo().All(joiner{}))
	require.Len(t, m.KeysSince(earlier), 4+1)

	later := commit
	later.TxID += 2
	require.True(t, Read(f, later, m).All(joiner{}).Empty(), "a memo belongs to one commit")
}

func TestAppendicesAreBounded(t *testing.T) {
	for fit, delta := range map[int]string{maxAppendices: "a", 3: strings.Repeat("a", maxAppendedBytes/4)} {
		f := newFile()
		for n := range fit {
			require.True(t, f.append(map[string][]byte{fmt.Sprint(n): []byte(delta)}))
		}
		before := bytes.Clone(f.data)
		require.False(t, f.append(counted(1, delta)))
		require.Equal(t, before, f.data)
	}
}

func TestCorruptionOnlyLosesCounts(t *testing.T) {
	f, want := newFile(), counted(20, "a")
	require.True(t, f.append(want))
	for at := range f.data {
		f.data[at] ^= 1 << (at % 8)
		for _, corrupt := range []*memoryFile{f, {data: f.data[:at]}} {
			for key, sum := range corrupt.memo().All(joiner{}).Keys {
				if !bytes.Equal(want[key], sum) {
					t.Fatalf("byte %d: %q has the count %q", at, key, sum)
				}
			}
		}
		f.data[at] ^= 1 << (at % 8)
	}
}

func TestRemainsOfAnotherAppendixAreIgnored(t *testing.T) {
	old, f := newFile(), newFile()
	require.True(t, old.append(counted(100, "a")))
	require.True(t, f.append(counted(100, "b")))
	copy(f.data[commit.Size():], old.data[commit.Size():])
	require.Empty(t, f.memo().All(joiner{}).Keys)
}
