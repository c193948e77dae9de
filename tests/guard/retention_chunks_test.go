package guard_test

import (
	"context"
	"iter"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/convention/kind"
)

// chunkFault is what goes wrong when the chunks of a response are extended.
type chunkFault struct {
	scan         error // ends every scan
	swap         error // of every chunk
	firstCorrupt bool
}

type chunkFaultStore struct {
	*idem.MemoryStore
	fault chunkFault
}

func (s *chunkFaultStore) Swap(ctx context.Context, version uint64, rec idem.Record) (idem.Record, error) {
	if s.fault.swap != nil && kind.IsPart(rec.Kind) {
		return idem.Record{}, s.fault.swap
	}
	return s.MemoryStore.Swap(ctx, version, rec)
}

func (s *chunkFaultStore) Scan(ctx context.Context, q idem.Query) iter.Seq2[idem.Record, error] {
	return func(yield func(idem.Record, error) bool) {
		if s.fault.scan != nil {
			yield(idem.Record{}, s.fault.scan)
			return
		}
		corrupt := s.fault.firstCorrupt
		for rec, err := range s.MemoryStore.Scan(ctx, q) {
			if corrupt {
				rec, err, corrupt = idem.Record{Key: rec.Key}, idem.ErrCorrupt, false
			}
			if !yield(rec, err) {
				return
			}
		}
	}
}

// chunkedShop answers one request with a response that is stored in several chunks.
type chunkedShop struct {
	store   *chunkFaultStore
	log     eventLog
	handler http.Handler
	runs    int
}

const chunkedShopBytes = 600 << 10

var chunkedShopKey = idem.Key{Scope: "shop", ID: "0b0e4c1e-6f3a-4d0a-9c55-3d1f2a7b8c90"}

func newChunkedShop(t *testing.T, opts ...idem.Option) *chunkedShop {
	t.Helper()
	s := &chunkedShop{store: &chunkFaultStore{MemoryStore: idem.NewMemoryStore(idem.MemoryConfig{})}}
	g := guardOn(t, s.store, append(opts, idem.WithRetention(day), idem.WithObserver(s.log.observe))...)
	wrap, err := idemhttp.New(g, func(*http.Request) (string, error) { return chunkedShopKey.Scope, nil },
		idemhttp.MaxResponse(1024), idemhttp.MaxStored(1<<20))
	require.NoError(t, err)
	s.handler = wrap(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		s.runs++
		_, _ = w.Write(make([]byte, chunkedShopBytes))
	}))
	return s
}

// post sends the request, and returns the key's record and whether the whole response came.
func (s *chunkedShop) post(t *testing.T) (_ idem.Record, whole bool) {
	t.Helper()
	w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", nil)
	r.Header.Set("Idempotency-Key", chunkedShopKey.ID)
	s.handler.ServeHTTP(w, r)
	rec, err := s.store.Get(t.Context(), chunkedShopKey)
	require.NoError(t, err)
	return rec, w.Body.Len() == chunkedShopBytes
}

// requireWarning requires one EventStoreError that matches want, or none if want is nil.
func (s *chunkedShop) requireWarning(t *testing.T, want error) {
	t.Helper()
	errs := s.log.takeStoreErrors()
	if want == nil {
		require.Empty(t, errs)
		return
	}
	require.Len(t, errs, 1)
	require.ErrorIs(t, errs[0], want)
}

func TestRecordIsRenewedOnlyWithItsChunks(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		fault       chunkFault
		replayed    bool
		warning     error
		shortChunks int // that expire before the record
	}{
		"no fault":                  {replayed: true},
		"a chunk cannot be written": {fault: chunkFault{swap: errDisk}, replayed: true, warning: errDisk},
		"the scan fails":            {fault: chunkFault{scan: errDisk}, warning: errDisk},
		"a chunk is corrupt":        {fault: chunkFault{firstCorrupt: true}, shortChunks: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				shop := newChunkedShop(t, idem.WithSlidingRetention())
				before, _ := shop.post(t)
				time.Sleep(20 * time.Hour)
				shop.store.fault = c.fault
				after, whole := shop.post(t)
				require.Equal(t, c.replayed, whole)
				require.Equal(t, 1, shop.runs)
				require.Equal(t, c.warning == nil, after.ExpiresAt.After(before.ExpiresAt), "renewed")
				shop.requireWarning(t, c.warning)

				chunks, short := 0, 0
				for chunk, err := range shop.store.MemoryStore.Scan(t.Context(), idem.Query{Prefix: idemhttp.ChunkKind}) {
					require.NoError(t, err)
					chunks++
					if chunk.ExpiresAt.Before(after.ExpiresAt) {
						short++
					}
				}
				require.Greater(t, chunks, 1)
				require.Equal(t, c.shortChunks, short)
			})
		})
	}
}

func TestRetryWarnsIfItsChunksMissTheInheritedRetention(t *testing.T) {
	t.Parallel()
	for name, scanErr := range map[string]error{"no fault": nil, "the scan fails": errDisk} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				shop := newChunkedShop(t, idem.WithRecovery(idem.Rerun()))
				extended, _ := shop.post(t)
				extended.State, extended.Value, extended.ExpiresAt = idem.Interrupted, nil, time.Now().Add(month)
				_, err := shop.store.Swap(t.Context(), extended.Version, extended)
				require.NoError(t, err)

				shop.store.fault.scan = scanErr
				rec, whole := shop.post(t)
				require.True(t, whole)
				require.Equal(t, 2, shop.runs)
				require.Equal(t, idem.Completed, rec.State)
				require.Equal(t, month, time.Until(rec.ExpiresAt))
				shop.requireWarning(t, scanErr)
			})
		})
	}
}
