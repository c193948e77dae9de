package readcache_test

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/internal/core/readcache"
)

func newCache(max int64) *readcache.Cache[string, string] {
	return readcache.New[string](max, func(v string) int64 { return int64(len(v)) })
}

func has(c *readcache.Cache[string, string], key string) bool {
	_, ok := c.Get(key)
	return ok
}

// TestFillAndWrite: what was read before a write, or during one, is not kept.
func TestFillAndWrite(t *testing.T) {
	t.Parallel()
	c := newCache(100)
	before := c.Mark("k")
	c.Writing("k")
	during := c.Mark("k")
	c.Fill(during, "k", "old")
	require.False(t, has(c, "k"))
	c.Wrote("k")
	c.Fill(before, "k", "old")
	c.Fill(during, "k", "old")
	require.False(t, has(c, "k"))
	c.Fill(c.Mark("k"), "k", "new")
	value, ok := c.Get("k")
	require.True(t, ok)
	require.Equal(t, "new", value)
	c.Writing("k")
	require.False(t, has(c, "k"), "nobody may see the old one any more")
	c.Writing("k")
	c.Wrote("k")
	c.Fill(c.Mark("k"), "k", "new")
	require.False(t, has(c, "k"), "there is another write")
}

// TestFillAfterWrite: what was written is kept, unless there was another write of the key since.
func TestFillAfterWrite(t *testing.T) {
	t.Parallel()
	c := newCache(100)
	mark := c.Writing("k")
	c.Fill(mark, "k", "new")
	require.False(t, has(c, "k"), "nobody may see it yet")
	c.Wrote("k")
	c.Fill(mark, "k", "new")
	require.True(t, has(c, "k"))

	mark = c.Writing("k")
	c.Writing("k")
	c.Wrote("k")
	c.Fill(mark, "k", "new")
	require.False(t, has(c, "k"), "the other write has not ended")
	c.Wrote("k")
	c.Fill(mark, "k", "new")
	require.False(t, has(c, "k"), "either may have been the last")
}

// TestSuspend: nothing that was read before Resume is kept, since it may have been written meanwhile.
func TestSuspend(t *testing.T) {
	t.Parallel()
	c := newCache(4)
	before := c.Mark("k")
	c.Fill(before, "k", "1")
	c.Suspend()
	during := c.Mark("k")
	c.Fill(during, "k", "1")
	require.False(t, has(c, "k"))
	c.Resume()
	c.Fill(before, "k", "1")
	c.Fill(during, "k", "1")
	require.False(t, has(c, "k"))
	for _, key := range []string{"a", "b", "c", "d"} {
		c.Fill(c.Mark(key), key, "1")
	}
	require.True(t, has(c, "a"), "what was thrown away takes no room")
}

func TestBound(t *testing.T) {
	t.Parallel()
	c := newCache(10)
	c.Fill(0, "large", "12345678")
	require.False(t, has(c, "large"), "it would drive many others out")
	for _, key := range []string{"a", "b", "c", "d", "e"} {
		c.Fill(c.Mark(key), key, "12")
	}
	require.True(t, has(c, "a"))
	c.Fill(c.Mark("e"), "e", "1")
	c.Fill(c.Mark("f"), "f", "1")
	require.True(t, has(c, "b"), "a value that is replaced is counted once")
	c.Fill(c.Mark("g"), "g", "1")
	require.False(t, has(c, "c"), "the one that was not used for longest goes")
	require.True(t, has(c, "g"))
}

func TestNone(t *testing.T) {
	t.Parallel()
	c := newCache(0)
	require.Nil(t, c)
	c.Writing("k")
	c.Wrote("k")
	c.Fill(c.Mark("k"), "k", "v")
	c.Suspend()
	c.Resume()
	require.False(t, has(c, "k"))
}

func TestAdmitsKeysThatAreOfferedAgain(t *testing.T) {
	t.Parallel()
	require.False(t, newCache(0).Admits("k", 1))
	c := newCache(1 << 20)
	offer := func(from, to int) (admitted int) {
		for n := from; n < to; n++ {
			if key := strconv.Itoa(n); c.Admits(key, 1) {
				c.Fill(c.Mark(key), key, "v")
				admitted++
			}
		}
		return admitted
	}
	require.Equal(t, 64, offer(0, 64))
	require.Less(t, offer(1000, 2000), 50)
	require.Equal(t, 1000, offer(1000, 2000))
	require.Less(t, offer(100_000, 500_000), 100_000, "the filter does not fill up")
}
