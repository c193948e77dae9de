package store_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/internal/engine/wal"
	"github.com/idembolt/idem/internal/testkit/needs"
	"github.com/idembolt/idem/internal/testkit/stored"
	"github.com/idembolt/idem/tests/internal/hook"
)

// smallDisk is a store on a private tmpfs. Time is simulated.
type smallDisk struct {
	t          *testing.T
	path       string
	valueBytes int
	segment    int64
	grace      time.Duration
	held       *idem.BoltStore // nil while the file is shared
	store      idem.Store
	killed     atomic.Bool
	next       int   // number of the next key
	done       []int // keys whose outcome is recorded
}

func onSmallDisk(t *testing.T, name string, mib, valueBytes int, test func(t *testing.T, d *smallDisk)) {
	t.Run(name, func(t *testing.T) {
		dir := t.TempDir()
		require.NoError(t, unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""))
		require.NoError(t, unix.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%dm,mode=0700", mib)))
		t.Cleanup(func() { require.NoError(t, unix.Unmount(dir, unix.MNT_DETACH)) })
		synctest.Test(t, func(t *testing.T) {
			d := &smallDisk{t: t, path: filepath.Join(dir, "idem.db"), valueBytes: valueBytes, grace: -1, segment: int64(mib) << 17}
			test(t, d)
			d.close()
			requireSound(t, d.path)
		})
		fmt.Println(faultInjected)
	})
}

func (d *smallDisk) hold() {
	d.killed.Store(false)
	d.held = openFault(d.t, d.path, hook.With(idem.BoltConfig{Grace: d.grace, CacheBytes: -1, SegmentBytes: d.segment}, engine.Hooks{
		Commit: func(next func() error) error {
			if d.killed.Load() {
				return errors.New("killed")
			}
			return next()
		},
	}))
	d.store = d.held
	d.settle()
}

// settle waits for flushes and merges, because how much fits depends on their progress. Torture runs race with them instead.
func (d *smallDisk) settle() {
	if os.Getenv("IDEM_TORTURE") == "" {
		synctest.Wait()
	}
}

func (d *smallDisk) share() {
	var err error
	d.store, err = idem.OpenTransient(d.t.Context(), d.path, idem.BoltConfig{Grace: -1})
	require.NoError(d.t, err)
}

func (d *smallDisk) close() {
	if d.held != nil {
		require.NoError(d.t, d.held.Close())
	}
	d.held = nil
}

func (d *smallDisk) kill() {
	d.killed.Store(true)
	_ = d.held.Close()
	d.held = nil
}

// occupy takes all free space, as another program would.
func (d *smallDisk) occupy() {
	f, err := os.OpenFile(d.path+".other", os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	require.NoError(d.t, err)
	for block := make([]byte, 64<<10); err == nil; {
		_, err = f.Write(block)
	}
	require.ErrorIs(d.t, err, unix.ENOSPC)
	require.NoError(d.t, f.Close())
}

// unpack installs the files that an earlier release wrote.
func (d *smallDisk) unpack(fixture string) {
	base := "../upgrade/testdata/" + fixture + ".db"
	names, err := filepath.Glob(base + "*.gz")
	require.NoError(d.t, err)
	require.NotEmpty(d.t, names, "%s.gz is missing", base)
	for _, name := range names {
		data := stored.Fixture(d.t, name)
		require.NoError(d.t, os.WriteFile(d.path+name[len(base):len(name)-len(".gz")], data, 0o600))
	}
}

func scatteredKey(i int) idem.Key {
	return faultKey(fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, i))))
}

// add claims and completes up to n keys, and returns how many fitted.
func (d *smallDisk) add(n int, retention time.Duration) int {
	for added := range n {
		d.next++
		now := idem.StoreNow(d.store)
		rec, err := d.store.Create(d.t.Context(), idem.Record{
			Key: scatteredKey(d.next), State: idem.Processing, Attempt: 1, Owner: "test", LeaseUntil: now.Add(time.Minute), ExpiresAt: now.Add(retention),
		})
		d.settle()
		if err == nil {
			rec.State, rec.LeaseUntil, rec.Value = idem.Completed, time.Time{}, []byte(faultValue(d.next, d.valueBytes))
			_, err = d.store.Swap(d.t.Context(), rec.Version, rec)
			d.settle()
		}
		if err != nil {
			require.ErrorIs(d.t, err, idem.ErrFull)
			return added
		}
		d.done = append(d.done, d.next)
	}
	return n
}

func (d *smallDisk) fill() int {
	const plenty = 1 << 20
	n := d.add(plenty, time.Hour)
	require.Less(d.t, n, plenty)
	return n
}

// requireReplays requires that recorded keys replay: all of a held file, a sample of a shared one.
func (d *smallDisk) requireReplays() {
	g, err := idem.New(d.store)
	require.NoError(d.t, err)
	for n, i := range d.done {
		if d.held == nil && n%16 != 0 {
			continue
		}
		res, err := idem.Do(d.t.Context(), g, scatteredKey(i), nil, func(context.Context, *idem.Attempt) ([]byte, error) {
			return nil, errors.New("it ran again")
		})
		require.NoError(d.t, err)
		require.True(d.t, faultValue(i, d.valueBytes) == string(res.Value), "value of key %d", i)
	}
}

func (d *smallDisk) outliveRetention() {
	time.Sleep(2 * time.Hour)
	d.settle()
	d.done = nil
}

func (d *smallDisk) compact() {
	_, err := d.held.Compact(d.t.Context(), nil)
	require.NoError(d.t, err)
	d.settle()
}

// TestTortureFullDisk fills a disk repeatedly. Without a janitor, the store must accept new keys whenever the old ones have expired.
func TestTortureFullDisk(t *testing.T) {
	if !isFaultChild(t) {
		needs.Time(t)
		t.Parallel()
		runDiskFull(t)
		return
	}
	restarts := []struct {
		name string
		do   func(*smallDisk)
	}{
		{"running", func(*smallDisk) {}},
		{"closed", func(d *smallDisk) { d.close(); d.occupy(); d.hold() }},
		{"killed", func(d *smallDisk) { d.kill(); d.occupy(); d.hold() }},
		{"shared", func(d *smallDisk) { d.close(); d.occupy(); d.share() }},
	}
	all := os.Getenv("IDEM_TORTURE") != ""
	for i, size := range []struct{ mib, value int }{{1, 100}, {3, 2000}, {8, 30_000}, {8, 100_000}, {24, 1 << 20}} {
		for j, restart := range restarts {
			for k, filler := range []string{"store", "other"} {
				if !all && j != (i+k)%len(restarts) {
					continue
				}
				onSmallDisk(t, fmt.Sprint(size.value, "-", restart.name, "-", filler), size.mib, size.value, func(t *testing.T, d *smallDisk) {
					d.hold()
					if filler == "other" {
						d.add(size.mib<<20/4/(size.value+500), time.Hour)
						d.occupy()
					}
					d.fill()
					first := len(d.done)
					for range 2 {
						restart.do(d)
						d.requireReplays()
						d.outliveRetention()
						require.Greater(t, d.fill(), first/4)
					}
					d.close()
					d.hold()
					d.outliveRetention()
					d.compact()
					d.close()
					require.NoFileExists(t, d.path+wal.Suffix)
				})
			}
		}
	}
}

func TestFullDiskMaintenance(t *testing.T) {
	if !isFaultChild(t) {
		needs.Time(t)
		t.Parallel()
		runDiskFull(t)
		return
	}
	for _, value := range []int{10_000, 100_000} {
		onSmallDisk(t, fmt.Sprint("expiry counts each record once-", value), 8, value, func(t *testing.T, d *smallDisk) {
			d.hold()
			d.fill()
			d.occupy()
			records, removed := len(contents(t, d.held)), 0
			d.outliveRetention()
			for n := 256; n == 256; removed += n {
				var err error
				n, err = d.held.Expire(t.Context(), 256)
				require.NoError(t, err)
				d.settle()
			}
			require.LessOrEqual(t, removed, records)
			require.Greater(t, removed, records*9/10, "only those stay that may hide an older one")
		})
		onSmallDisk(t, fmt.Sprint("some records live on-", value), 16, value, func(t *testing.T, d *smallDisk) {
			d.hold()
			var kept []int
			for d.add(3, time.Hour) == 3 && d.add(1, 100*time.Hour) == 1 {
				kept = append(kept, d.next)
			}
			d.occupy()
			d.outliveRetention()
			d.done = kept
			require.Greater(t, d.fill(), len(kept))
			d.requireReplays()
		})
		onSmallDisk(t, fmt.Sprint("purge-", value), 16, value, func(t *testing.T, d *smallDisk) {
			d.hold()
			n := d.fill()
			d.occupy()
			for _, i := range d.done[:n/2] {
				rec, err := d.held.Get(t.Context(), scatteredKey(i))
				require.NoError(t, err)
				require.NoError(t, d.held.Delete(t.Context(), rec.Key, rec.Version))
				d.settle()
			}
			d.done = d.done[n/2:]
			d.compact()
			require.Greater(t, d.fill(), n/8)
			d.requireReplays()
		})
	}
	for _, value := range []int{2000, 100_000} {
		onSmallDisk(t, fmt.Sprint("grace ends for a daily job-", value), 3, value, func(t *testing.T, d *smallDisk) {
			d.grace = 10 * time.Minute
			d.hold()
			d.fill()
			added := 0
			for range 3 {
				d.close()
				d.occupy()
				time.Sleep(24 * time.Hour)
				d.hold()
				added = d.add(3, time.Hour)
			}
			require.Equal(t, 3, added)
		})
	}
	onSmallDisk(t, "a daily job exits on ErrFull", 3, 2000, func(t *testing.T, d *smallDisk) {
		d.grace = 10 * time.Minute
		d.hold()
		d.fill()
		added := 0
		for range 2 {
			d.kill()
			d.occupy()
			time.Sleep(24 * time.Hour)
			d.hold()
			added = d.fill()
		}
		require.Greater(t, added, 100)
	})
	onSmallDisk(t, "a stopped service", 3, 2000, func(t *testing.T, d *smallDisk) {
		d.grace = 10 * time.Minute
		d.hold()
		d.fill()
		d.close()
		d.occupy()
		var err error
		d.store, err = idem.OpenTransient(t.Context(), d.path, idem.BoltConfig{})
		require.NoError(t, err)
		d.fill()
		time.Sleep(13 * time.Hour)
		require.Less(t, d.add(50, time.Hour), 50)
		time.Sleep(13 * time.Hour)
		require.Equal(t, 50, d.add(50, time.Hour))
	})
	onSmallDisk(t, "compact keeps the reserve", 4, 2000, func(t *testing.T, d *smallDisk) {
		d.hold()
		require.Equal(t, 20, d.add(20, time.Hour))
		d.close()
		d.hold()
		d.compact()
		d.occupy()
		d.outliveRetention()
		require.Equal(t, 10, d.add(10, time.Hour))
	})
	onSmallDisk(t, "writes over a leftover journal", 8, 2000, func(t *testing.T, d *smallDisk) {
		d.hold()
		require.Equal(t, 250, d.add(250, time.Hour))
		d.kill()
		d.occupy()
		d.share()
		rec, err := d.store.Get(t.Context(), scatteredKey(d.next))
		require.NoError(t, err)
		require.NoError(t, d.store.Delete(t.Context(), rec.Key, rec.Version))
		d.done = d.done[:len(d.done)-1]
		require.Equal(t, 3, d.add(3, time.Hour))
		require.FileExists(t, d.path+wal.Suffix)
		d.hold()
		d.requireReplays()
		require.NoError(t, os.Remove(d.path+".other"))
		time.Sleep(time.Second)
		require.Equal(t, 50, d.add(50, time.Hour))
		info, err := idem.Internal.Engine(d.held).Info(t.Context())
		require.NoError(t, err)
		require.Empty(t, info.NoLog)
		d.kill()
		d.hold()
		d.requireReplays()
		_, err = d.store.Get(t.Context(), rec.Key)
		require.ErrorIs(t, err, idem.ErrNotFound)
	})
}

func TestFullDiskWithAnEarlierFormat(t *testing.T) {
	if !isFaultChild(t) {
		needs.Time(t)
		stored.SkipIfOmitted(t, "../upgrade/testdata") // A skip in the child would not be reported.
		t.Parallel()
		runDiskFull(t)
		return
	}
	for _, fixture := range []string{"eda1c37/closed", "eda1c37/killed", "ad5e184/closed", "ad5e184/killed"} {
		onSmallDisk(t, "release "+fixture, 24, 100, func(t *testing.T, d *smallDisk) {
			d.unpack(fixture)
			d.occupy()
			reader := openFault(t, d.path, idem.BoltConfig{ReadOnly: true})
			want := contents(t, reader)
			require.NotEmpty(t, want)
			require.NoError(t, reader.Close())
			d.hold()
			require.Equal(t, want, contents(t, d.held))
			d.close()
			d.hold()
			require.NoError(t, os.Remove(d.path+".other"))
			require.Equal(t, 50, d.add(50, time.Hour))
			require.Subset(t, contents(t, d.held), want)
		})
	}
}

func TestFullDiskWithASharedJournal(t *testing.T) {
	needs.Time(t)
	if !isFaultChild(t) {
		t.Parallel()
		runDiskFull(t)
		return
	}
	for _, filler := range []string{"store", "other"} {
		onSmallDisk(t, filler, 6, 5000, func(t *testing.T, d *smallDisk) {
			share := func() *idem.TransientStore {
				s := openSharer(t, d.path, idem.BoltConfig{Grace: -1})
				d.store = s
				return s
			}
			s := share()
			require.Equal(t, 300, d.add(300, time.Hour))
			require.FileExists(t, d.path+wal.Suffix)
			if filler == "other" {
				d.occupy()
			}
			d.fill()
			d.requireReplays()
			require.NoError(t, s.Close())
			s = share()
			d.requireReplays()
			d.outliveRetention()
			require.Greater(t, d.fill(), 100)
			d.requireReplays()
			require.NoError(t, s.Close())
		})
	}
}

func TestFullDiskStopsASharedBatchCleanly(t *testing.T) {
	needs.Time(t)
	if !isFaultChild(t) {
		t.Parallel()
		runDiskFull(t)
		return
	}
	onSmallDisk(t, "eight workers", 6, 2000, func(t *testing.T, d *smallDisk) {
		var ran atomic.Int64
		run := func() batch.Summary {
			g, err := idem.OpenShared(d.path)
			require.NoError(t, err)
			summary, err := batch.Run(t.Context(), g, "item", numbersBelow(10_000), strconv.Itoa, func(ctx context.Context, n int) (string, error) {
				ran.Add(1)
				_, err := pace(ctx, n)
				return faultValue(n, d.valueBytes), err
			}, batch.Workers(8))
			require.ErrorIs(t, err, idem.ErrFull)
			require.NoError(t, g.Close())
			require.Zero(t, summary.Interrupted)
			return summary
		}
		first := run()
		require.Greater(t, first.Completed, 500)
		second := run()
		require.GreaterOrEqual(t, second.Skipped, first.Completed-16, "a stop can leave the last ones unreached")
		require.EqualValues(t, first.Completed+second.Completed, ran.Load())
	})
}
