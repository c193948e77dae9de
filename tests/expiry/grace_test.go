package expiry_test

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
)

// hourly calls a key with a retention of an hour, and reports whether it ran.
func hourly(t *testing.T, g *idem.Guard, id string) (ran bool) {
	t.Helper()
	_, err := idem.Do(t.Context(), g, idem.Key{Scope: "job", ID: id}, nil,
		func(context.Context, *idem.Attempt) (int, error) { ran = true; return 1, nil }, idem.WithRetention(time.Hour))
	require.NoError(t, err)
	return ran
}

// killedCopy returns the path of a store as the death of its holder would leave it now.
func killedCopy(t *testing.T, path string) string {
	t.Helper()
	synctest.Wait()
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(filepath.Dir(path))))
	return filepath.Join(dir, filepath.Base(path))
}

func TestOnlyAServiceHasDowntime(t *testing.T) {
	for name, c := range map[string]struct {
		grace    time.Duration
		holds    []time.Duration // the first holder makes the calls
		replayed bool
	}{
		"short program":                {holds: []time.Duration{59 * time.Second}},
		"short runs do not add up":     {holds: []time.Duration{40 * time.Second, 40 * time.Second}},
		"idle service":                 {holds: []time.Duration{61 * time.Second}, replayed: true},
		"service, then quick restarts": {holds: []time.Duration{61 * time.Second, time.Second, time.Second}, replayed: true},
		"service that never writes":    {holds: []time.Duration{time.Second, 61 * time.Second}, replayed: true},
		"explicit grace":               {grace: 15 * time.Minute, holds: []time.Duration{time.Second}, replayed: true},
		"no grace":                     {grace: -1, holds: []time.Duration{61 * time.Second}},
	} {
		for ending, calls := range map[string]int{"closed": 1, "killed": 1, "killed with a journal": 40} {
			t.Run(name+"/"+ending, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					path, config := filepath.Join(t.TempDir(), "s.db"), idem.WithBolt(idem.BoltConfig{Grace: c.grace})
					for i, hold := range c.holds {
						g, err := idem.Open(path, config, idem.WithJanitor(idem.JanitorConfig{Interval: time.Hour}))
						require.NoError(t, err)
						for n := 0; i == 0 && n < calls; n++ {
							require.True(t, hourly(t, g, string(rune('A'+n))))
						}
						if time.Sleep(hold); ending != "closed" {
							path = killedCopy(t, path)
						}
						require.NoError(t, g.Close())
					}
					time.Sleep(7 * 24 * time.Hour)

					// A tool does not know the service's configuration.
					operator := idem.Internal.Visitor(idem.BoltConfig{})
					idem.Internal.Opening(&operator).ObserveGrace = true
					for _, tool := range []idem.BoltConfig{{ReadOnly: true}, operator} {
						s, err := idem.OpenBoltStore(t.Context(), path, tool)
						require.NoError(t, err)
						rec, err := s.Get(t.Context(), idem.Key{Scope: "job", ID: "A"})
						require.Equal(t, c.replayed, err == nil, "%+v: %v", tool, err)
						require.Equal(t, c.replayed, rec.GraceUntil.Equal(idem.StoreNow(s).Add(15*time.Minute)))
						require.NoError(t, s.Close())
					}
					var log bytes.Buffer
					g, err := idem.Open(path, config, idem.WithLogger(slog.NewTextHandler(&log, nil)))
					require.NoError(t, err)
					require.Equal(t, c.replayed, !hourly(t, g, "A"))
					require.NoError(t, g.Close())
					require.Equal(t, c.replayed, bytes.Contains(log.Bytes(), []byte("replayed a key after its expiry")))
				})
			})
		}
	}
}

func TestSharedKeysHaveNoGracePeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "s.db")
		shared, err := idem.OpenShared(path)
		require.NoError(t, err)
		require.True(t, hourly(t, shared, "shared"))
		require.NoError(t, shared.Close())
		service, err := idem.Open(path)
		require.NoError(t, err)
		require.True(t, hourly(t, service, "service"))
		time.Sleep(2 * time.Minute)
		require.NoError(t, service.Close())
		time.Sleep(2 * time.Hour)

		service, err = idem.Open(path)
		require.NoError(t, err)
		require.True(t, hourly(t, service, "shared"))
		require.False(t, hourly(t, service, "service"))
		time.Sleep(15 * time.Minute)
		require.True(t, hourly(t, service, "service"))
		require.NoError(t, service.Close())
	})
}
