package remote

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// TestList: each claim is looked for until it needs that no more, also one that comes after the others have gone.
func TestList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		looks := make(map[int]int)
		l := NewOrphans(func(_ context.Context, claims []int) (left []int) {
			for _, c := range claims {
				if looks[c]++; looks[c] < c {
					left = append(left, c)
				}
			}
			return left
		})
		for _, c := range []int{1, 2, 5} {
			l.Add(c)
		}
		time.Sleep(time.Minute)
		l.Add(3)
		time.Sleep(time.Minute)
		synctest.Wait()
		require.Equal(t, map[int]int{1: 1, 2: 2, 5: 5, 3: 3}, looks)
		l.Close()
	})
}

// TestClose ends a removal that hangs, and what comes later is left alone.
func TestClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls := 0
		l := NewOrphans(func(ctx context.Context, claims []int) []int {
			calls++
			<-ctx.Done()
			return claims
		})
		l.Add(1)
		synctest.Wait()
		l.Close()
		l.Add(2)
		synctest.Wait()
		require.Equal(t, 1, calls)
	})
}

// TestBounded: what does not fit is left to the leases.
func TestBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seen := 0
		l := NewOrphans(func(_ context.Context, claims []int) []int {
			seen = max(seen, len(claims))
			return claims
		})
		for range 3 * most {
			l.Add(0)
		}
		time.Sleep(time.Minute)
		l.Close()
		require.GreaterOrEqual(t, seen, most)
		require.LessOrEqual(t, seen, 2*most, "those that are being removed, and as many that wait")
	})
}

// TestContains: a claim counts until its removal has finished.
func TestContains(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		finish := make(chan struct{})
		l := NewOrphans(func(context.Context, []int) []int { <-finish; return nil })
		defer l.Close()
		contains := func(n int) bool { return l.Contains(func(c int) bool { return c == n }) }
		l.Add(1)
		synctest.Wait()
		l.Add(2)
		require.Equal(t, []bool{true, true, false}, []bool{contains(1), contains(2), contains(3)})
		close(finish)
		time.Sleep(time.Minute)
		require.False(t, contains(1) || contains(2))
	})
}
