package main

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idempg"
	"github.com/idembolt/idem/idemredis"
	"github.com/idembolt/idem/internal/result"
)

func TestSweepDownloadsNoValues(t *testing.T) {
	for name, open := range map[string]func(*testing.T, string) idem.Store{
		"postgresql": func(t *testing.T, dir string) idem.Store { return postgresStore(t, dir, idempg.Config{}) },
		"redis": func(t *testing.T, dir string) idem.Store {
			client, err := redisClient(dir)
			require.NoError(t, err)
			return redisStore(t, client, idemredis.Config{SessionTimeout: -1})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pair := startPair(t, name)
			ctx, c := emptyCluster(t)
			link, err := newWire(ctx, c.dir, pair)
			require.NoError(t, err)
			store := open(t, c.dir)
			const values, size = 20, 2 * result.ChunkSize
			value := func(i int) result.Chunks {
				return result.Chunks{Kind: "http.chunk", Key: idem.Key{Scope: scope, ID: fmt.Sprint(i)}, Version: 1}
			}
			for i := range values {
				result.NewChunkWriter(store, value(i), size, time.Hour).Add(make([]byte, size))
				if i > 0 { // the first has no owner
					_, err := store.Create(ctx, idem.Record{Key: value(i).Key, State: idem.Completed, ExpiresAt: time.Now().Add(time.Hour)})
					require.NoError(t, err)
				}
			}
			before := link.bytes.Load()
			require.NoError(t, result.SweepChunks(ctx, store, "http.chunk", func(idem.Record) (uint64, bool) { return 1, true }))
			require.Less(t, link.bytes.Load()-before, int64(values*size/8))
			for i := range values {
				n, err := value(i).Count(ctx, store)
				require.NoError(t, err)
				require.Equal(t, min(i, 1)*2, n)
			}
		})
	}
}
