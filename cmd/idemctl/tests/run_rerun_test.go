//go:build unix

package tests

import (
	"path/filepath"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/testkit/needs"
)

func TestRerunsNeverOverlap(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	for name, flags := range map[string]func(i int) []string{
		"force":  func(int) []string { return []string{"--force"} },
		"change": func(int) []string { return []string{"--on-change", "rerun"} },
		// These zones differ only in a digit, so their keys count as periods of one schedule.
		"period": func(i int) []string { return []string{"--once-per", "hour", "--tz", "Etc/GMT+" + strconv.Itoa(i+1)} },
	} {
		t.Run(name, func(t *testing.T) {
			s := newShop(t)
			codes, _ := s.all(4, func(i int) []string {
				return append(append([]string{"run", "--key", "k", "--wait", "5m", "--lock-timeout", "5m"}, flags(i)...),
					"--", "sh", "-c", "mkdir held && echo $0 >>log && sleep 0.05 && rmdir held", strconv.Itoa(i))
			})
			if name == "change" { // the others were overtaken
				require.Equal(t, 4, codes[0]+codes[78], codes)
				require.Len(t, s.lines("log"), codes[0])
				return
			}
			require.Equal(t, map[int]int{0: 4}, codes)
			require.ElementsMatch(t, []string{"0", "1", "2", "3"}, s.lines("log"))
		})
	}
}

func TestOncePerFollowsTheWallClock(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	path := filepath.Join(s.dir, "idem.db")
	ahead := time.Now().AddDate(0, 0, 400)
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(ahead)) // store time never goes back
		store, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{})
		require.NoError(t, err)
		_, err = store.Create(t.Context(), idem.Record{Key: idem.Key{Scope: "a", ID: "b"}, State: idem.Completed, ExpiresAt: store.Now().Add(time.Hour)})
		require.NoError(t, err)
		require.NoError(t, store.Close())
	})
	before := time.Now()
	code, out, errOut := s.run("run", "--key", "k", "--once-per", "month", "--tz", "UTC", "--", "sh", "-c", "printf %s $IDEM_KEY")
	require.Zero(t, code, errOut)
	require.Contains(t, errOut, "the store's time and the clock are")
	month, err := time.Parse("run/k@2006-01@UTC", out)
	require.NoError(t, err)

	store, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{})
	require.NoError(t, err)
	defer func() { require.NoError(t, store.Close()) }()
	key, err := idem.ParseKey(out)
	require.NoError(t, err)
	rec, err := store.Get(t.Context(), key)
	require.NoError(t, err)
	retention := rec.ExpiresAt.Sub(rec.UpdatedAt)
	require.WithinRange(t, month.AddDate(0, 1, 1), before.Add(retention), time.Now().Add(retention))
}
