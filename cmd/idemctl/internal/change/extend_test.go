package change

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/table"
)

func TestExtendKeepsWhatARecordNeeds(t *testing.T) {
	t.Parallel()
	a, _ := newTestApp(t, 0)
	g, err := idem.Open(a.Flags.DB)
	require.NoError(t, err)
	protect, err := idemhttp.New(g, func(*http.Request) (string, error) { return "shop", nil }, idemhttp.MaxResponse(1024), idemhttp.MaxStored(1<<20))
	require.NoError(t, err)
	request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", nil)
	request.Header.Set("Idempotency-Key", "0b0e4c1e-6f3a-4d0a-9c55-3d1f2a7b8c90")
	protect(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(make([]byte, 600<<10)) })).ServeHTTP(httptest.NewRecorder(), request)
	rows, err := table.New[string](g.Store(), "users", table.WithRetention(time.Hour), table.WithUnique("mail", func(mail string) string { return mail }))
	require.NoError(t, err)
	_, err = rows.Insert(t.Context(), "ada", "ada@example.com")
	require.NoError(t, err)
	require.NoError(t, g.Close())

	const retention = 90 * 24 * time.Hour
	filter := records.Filter{Selector: selector.Selector{Kinds: []string{kind.HTTP, kind.Table}}}
	c := &extendCommand{selection: selection{App: a, filter: filter, yes: true}, retention: retention}
	require.NoError(t, c.run(t.Context(), nil))

	r, err := records.NewReader(t.Context(), a)
	require.NoError(t, err)
	r.ShowParts = true
	seen := kindCounts{}
	for e, err := range r.Entries(t.Context(), idem.Query{}, func(e *records.Entry) bool { return e.Kind != kind.TableIndexed }) {
		require.NoError(t, err)
		require.WithinDuration(t, time.Now().Add(retention), e.ExpiresAt, time.Hour, e.Key)
		seen[e.Kind]++
	}
	require.Subset(t, slices.Collect(maps.Keys(seen)), []string{kind.HTTP, kind.HTTPChunk, kind.Table, kind.TableUnique})
}

func TestExtendNeverEndsAGracePeriodEarly(t *testing.T) {
	t.Parallel()
	now := time.Now()
	rec := idem.Record{ExpiresAt: now.Add(-time.Hour), GraceUntil: now.Add(2 * time.Hour)}
	require.True(t, (&extendPlan{until: now.Add(time.Hour)}).lasts(&rec))
	require.False(t, (&extendPlan{until: now.Add(3 * time.Hour)}).lasts(&rec))
}
