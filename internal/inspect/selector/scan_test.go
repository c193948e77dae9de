package selector_test

import (
	"bytes"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/internal/inspect/shown"
)

const (
	mixedRecords = 3000
	corruptValue = "this value will be corrupt"
)

// mixedRecord is mostly completed, and otherwise in every other state.
func mixedRecord(i int, now time.Time) idem.Record {
	at := now.Add(-time.Duration(i)*time.Hour - 30*time.Minute)
	rec := idem.Record{
		Key: idem.Key{Scope: fmt.Sprint("s", i%3), ID: fmt.Sprintf("%04d", i)}, State: idem.Completed, Kind: kind.Func,
		CreatedAt: at, StartedAt: at, UpdatedAt: at, ExpiresAt: now.Add(now.Sub(at)),
	}
	switch i % 100 {
	case 1:
		rec.State, rec.Error = idem.Failed, "declined"
	case 2:
		rec.State = idem.Interrupted
	case 3:
		rec.State, rec.Resume = idem.Interrupted, true
	case 4: // its lease has ended
		rec.State, rec.LeaseUntil = idem.Processing, at.Add(time.Minute)
	case 5:
		rec.Kind = kind.RunChunk
	case 6:
		rec.Kind = "own"
	case 7:
		rec.ExpiresAt = now.Add(-time.Minute)
	}
	if i == mixedRecords/2 {
		rec.Value = []byte(corruptValue)
	}
	return rec
}

// storeFile returns a closed file of n records, in which corruptValue is corrupt.
func storeFile(t *testing.T, n int, record func(i int, now time.Time) idem.Record) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "idem.db")
	s, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{})
	require.NoError(t, err)
	var writers sync.WaitGroup
	for i := range n {
		writers.Go(func() {
			_, err := s.Create(t.Context(), record(i, s.Now()))
			assert.NoError(t, err)
		})
	}
	writers.Wait()
	require.NoError(t, s.Close())
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	data = bytes.ReplaceAll(data, []byte(corruptValue), bytes.ToUpper([]byte(corruptValue)))
	require.NoError(t, os.WriteFile(path, data, 0o600))
	return path
}

// searched is the sum of all parts of a search.
type searched struct {
	found       []string
	seen, kinds map[string]int
}

func searchAll(t *testing.T, s idem.Store, judge shown.Judge, q idem.Query, m *selector.Matcher) searched {
	t.Helper()
	all := searched{seen: map[string]int{}, kinds: map[string]int{}}
	for {
		part, err := selector.Search(t.Context(), judge, q, m, 20)
		require.NoError(t, err)
		for _, f := range part.Found {
			all.found = append(all.found, f.Key.String()+" "+f.State)
		}
		for state, n := range part.Seen {
			all.seen[state] += n
		}
		for name, n := range part.Kinds {
			all.kinds[name] += n
		}
		if q.After = part.Next; q.After == "" {
			return all
		}
	}
}

func TestScanOfAFileOmitsOnlyWhatIsNotSelected(t *testing.T) {
	t.Parallel()
	path := storeFile(t, mixedRecords, mixedRecord)
	file, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{ReadOnly: true})
	require.NoError(t, err)
	defer func() { require.NoError(t, file.Close()) }()
	shared, err := idem.OpenTransient(t.Context(), path, idem.BoltConfig{ReadOnly: true})
	require.NoError(t, err)
	defer func() { require.NoError(t, shared.Close()) }()
	judge := shown.NewJudge(file)
	for _, query := range []string{
		"state=failed", "state=interrupted,retryable", "state=expired", "state=damaged", "kind=own", "kind=run.chunk",
		"older_than=2900h", "since=100h", "expires_within=100h", "id=1500", "match=*/00?1", "scope=*1&since=99h",
		"error=decl",
	} {
		form, err := url.ParseQuery(query)
		require.NoError(t, err)
		conditions, err := selector.Parse(form)
		require.NoError(t, err)
		m := conditions.At(judge.Now(), 0)
		for _, s := range []idem.Store{file, shared} {
			for _, q := range []idem.Query{{}, {Expired: true, OmitValues: true}} {
				want := searchAll(t, struct{ idem.Store }{s}, judge, q, m) // a wrapper omits nothing
				require.NotEmpty(t, want.found, query)
				require.Equal(t, 1, want.seen[admin.StateDamaged], query)
				require.Equal(t, want, searchAll(t, s, judge, q, m), query)
			}
			decoded := 0
			for range m.Scan(t.Context(), s, idem.Query{}, func(string, string, int) {}) { //nolint:errcheck // the corrupt record counts
				decoded++
			}
			if query == "state=damaged" {
				require.Equal(t, mixedRecords-mixedRecords/100, decoded, "all but the expired")
			} else {
				require.Less(t, decoded, mixedRecords/5, query)
			}
		}
	}
}

// A caller that holds the file leaves it to others only between two records.
func TestScanThatSelectsNothingLetsItsCallerPause(t *testing.T) {
	t.Parallel()
	path := storeFile(t, 5000, func(i int, now time.Time) idem.Record {
		return idem.Record{Key: idem.Key{Scope: "s", ID: fmt.Sprint(i)}, State: idem.Completed, ExpiresAt: now.Add(time.Hour)}
	})
	s, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{ReadOnly: true})
	require.NoError(t, err)
	defer func() { require.NoError(t, s.Close()) }()
	conditions, rejected := selector.Selector{States: []string{"failed"}}, 0
	for _, err := range conditions.At(s.Now(), 0).Scan(t.Context(), s, idem.Query{}, func(string, string, int) {}) {
		require.NoError(t, err)
		rejected++
	}
	require.Positive(t, rejected)
}

// Only decoding a whole record shows that it was stored with invalid fields and the right checksum.
func TestInvalidRecordIsFoundWithoutTheSieve(t *testing.T) {
	t.Parallel()
	path := storeFile(t, 1, mixedRecord)
	raw, err := bolt.Open(path, 0o600, nil)
	require.NoError(t, err)
	require.NoError(t, raw.Update(func(tx *bolt.Tx) error {
		records := tx.Bucket([]byte("idem.records"))
		key, value := records.Cursor().First()
		key, value = bytes.Clone(key), bytes.Clone(value)
		value[len(value)-1]++ // the length of its result
		item.Stamp(key, value, item.Version(value), item.Expires(value))
		return records.Put(key, value)
	}))
	require.NoError(t, raw.Close())
	s, err := idem.OpenBoltStore(t.Context(), path, idem.BoltConfig{ReadOnly: true})
	require.NoError(t, err)
	defer func() { require.NoError(t, s.Close()) }()
	for _, conditions := range []selector.Selector{{}, {States: []string{"damaged"}}, {States: []string{"failed", "damaged"}}} {
		all := searchAll(t, s, shown.NewJudge(s), idem.Query{}, conditions.At(s.Now(), 0))
		require.Equal(t, []string{"s0/0000 damaged"}, all.found)
	}
	report, err := s.Check(t.Context())
	require.NoError(t, err)
	require.NotEmpty(t, report.Problems)
}
