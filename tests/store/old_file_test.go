package store_test

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/engine"
	"github.com/idembolt/idem/tests/internal/hook"
)

// testdata/killed-v1 is a store of the build before the first one that writes format 2. Its
// service was killed at noon of 2026-06-01: a quarter of the records are in the journal only,
// and records.json has all of them as that build showed them ten minutes later, expired ones
// included.
var killedOpened = time.Date(2026, 6, 1, 12, 10, 0, 0, time.UTC)

// killedStore unpacks the store. It is to be opened with the configuration, at the time when
// the records were listed.
func killedStore(t *testing.T) (path string, c idem.BoltConfig, records []idem.Record) {
	t.Helper()
	path = faultPath(t)
	require.NoError(t, os.WriteFile(path, unpack(t, "killed-v1/idem.db.gz"), 0o600))
	require.NoError(t, os.WriteFile(path+"-wal", unpack(t, "killed-v1/idem.db-wal.gz"), 0o600))
	require.NoError(t, json.Unmarshal(unpack(t, "killed-v1/records.json.gz"), &records))
	require.Len(t, records, 326)
	return path, hook.With(idem.BoltConfig{LockTimeout: -1}, engine.Hooks{Wall: func() time.Time { return killedOpened }}), records
}

// unpack returns the content of a compressed file in testdata.
func unpack(t *testing.T, name string) []byte {
	t.Helper()
	packed, err := os.ReadFile("testdata/" + name)
	require.NoError(t, err)
	unpacked, err := gzip.NewReader(bytes.NewReader(packed))
	require.NoError(t, err)
	content, err := io.ReadAll(unpacked)
	require.NoError(t, err)
	return content
}

// isGone reports whether a record ran out while the service was up.
func isGone(r idem.Record) bool { return r.Key.Scope == "gone" }

// requireRecords requires that a store holds these records and no others, whether they are
// listed or asked for one by one.
func requireRecords(t *testing.T, s *idem.BoltStore, want []idem.Record) {
	t.Helper()
	var got []idem.Record
	for rec, err := range s.Scan(t.Context(), idem.Query{Expired: true}) {
		require.NoError(t, err)
		rec.Fingerprint = idem.Fingerprint{} // is compared by requireAnswers
		rec.GraceUntil = time.Time{}
		got = append(got, rec)
	}
	require.Equal(t, len(want), len(got))
	for i := range want {
		require.Equal(t, want[i], got[i])
		rec, err := s.Get(t.Context(), want[i].Key)
		if isGone(want[i]) {
			require.ErrorIs(t, err, idem.ErrNotFound)
			continue
		}
		require.NoError(t, err, "what ran out in the downtime stays for the grace")
		require.Equal(t, rec.Key.Scope == "downtime", !rec.GraceUntil.IsZero())
		rec.Fingerprint, rec.GraceUntil = idem.Fingerprint{}, time.Time{}
		require.Equal(t, want[i], rec)
	}
}

// requireAnswers requires that repeats get what they would have got from the earlier build.
func requireAnswers(t *testing.T, s *idem.BoltStore) {
	t.Helper()
	g, err := idem.New(s)
	require.NoError(t, err)
	repeat := func(key idem.Key, input any) (idem.Result[string], error) {
		return idem.Do(t.Context(), g, key, input, func(context.Context, *idem.Attempt) (string, error) {
			return "", errors.New("it runs again")
		})
	}
	for _, id := range []string{"000", "009"} { // in the file and in the journal
		order := int(id[2] - '0')
		res, err := repeat(idem.Key{Scope: "input", ID: id}, map[string]any{"order": order})
		require.NoError(t, err)
		require.Equal(t, "result of input", res.Value)
		_, err = repeat(idem.Key{Scope: "input", ID: id}, map[string]any{"order": 100})
		require.ErrorIs(t, err, idem.ErrMismatch)
		_, err = repeat(idem.Key{Scope: "failed", ID: id}, order)
		require.ErrorIs(t, err, idem.ErrFailed)
		_, err = repeat(idem.Key{Scope: "interrupted", ID: id}, order)
		require.ErrorIs(t, err, idem.ErrInterrupted)
	}
	for _, id := range []string{"000", "001"} {
		_, err = repeat(idem.Key{Scope: "processing", ID: id}, int(id[2]-'0'))
		require.ErrorIs(t, err, idem.ErrInterrupted, "its owner is gone")
	}
	require.NoError(t, s.View(t.Context(), func(tx *idem.Tx) error {
		paid, err := tx.Bucket("orders").Get([]byte("order-9"))
		require.Equal(t, "paid 9", string(paid))
		entries := 0
		for _, err := range tx.Bucket("log").Range(nil, nil) {
			require.NoError(t, err)
			entries++
		}
		require.Equal(t, 10, entries)
		return err
	}))
}

func TestKilledStoreReadOnly(t *testing.T) {
	t.Parallel()
	path, c, records := killedStore(t)
	c.ReadOnly = true
	s := openFault(t, path, c)
	requireRecords(t, s, records)
	requireAnswers(t, s)
	report, err := s.Check(t.Context())
	require.NoError(t, err)
	require.Zero(t, report.Problems, "%v", report.Findings)
	require.NoError(t, s.Close())
	for suffix, packed := range map[string]string{"": "killed-v1/idem.db.gz", "-wal": "killed-v1/idem.db-wal.gz"} {
		now, err := os.ReadFile(path + suffix)
		require.NoError(t, err)
		require.True(t, bytes.Equal(unpack(t, packed), now), "%s was written to", path+suffix)
	}
}

// TestKilledStoreAsService changes records of the journal and of the file, and looks again
// after a restart.
func TestKilledStoreAsService(t *testing.T) {
	t.Parallel()
	for name, segment := range map[string]int64{"into the tree": 0, "into a run": hook.MinSegmentBytes} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path, c, records := killedStore(t)
			c.SegmentBytes = segment
			useKilledStore(t, path, c, records)
		})
	}
}

func useKilledStore(t *testing.T, path string, c idem.BoltConfig, records []idem.Record) {
	t.Helper()
	s := openFault(t, path, c)
	highest := slices.MaxFunc(records, func(a, b idem.Record) int { return cmp.Compare(a.Version, b.Version) }).Version
	at := func(key idem.Key) int {
		return slices.IndexFunc(records, func(r idem.Record) bool { return r.Key == key })
	}

	removed, err := s.Expire(t.Context(), 100)
	require.NoError(t, err)
	require.Equal(t, 10, removed)
	records = slices.DeleteFunc(records, isGone)
	requireRecords(t, s, records)
	for _, id := range []string{"000", "191"} { // of the file and of the journal
		old := records[at(idem.Key{Scope: "done", ID: id})]
		old.Value = []byte("changed")
		_, err := s.Swap(t.Context(), old.Version-1, old)
		require.ErrorIs(t, err, idem.ErrConflict)
		changed, err := s.Swap(t.Context(), old.Version, old)
		require.NoError(t, err)
		require.Greater(t, changed.Version, highest)
		changed, err = s.Get(t.Context(), old.Key)
		require.NoError(t, err)
		require.Equal(t, "changed", string(changed.Value))
		records[at(old.Key)] = changed
	}
	for _, key := range []idem.Key{{Scope: "done", ID: "001"}, {Scope: "http", ID: "000"}, {Scope: "large", ID: "value"}} {
		require.NoError(t, s.Delete(t.Context(), key, records[at(key)].Version))
		records = slices.Delete(records, at(key), at(key)+1)
	}
	again, err := s.Create(t.Context(), completed("again", "v"))
	require.NoError(t, err)
	require.NoError(t, s.Delete(t.Context(), again.Key, again.Version))
	requireRecords(t, s, records)
	require.NoError(t, s.Close())
	require.NoFileExists(t, path+"-wal")

	s = openFault(t, path, c)
	requireRecords(t, s, records)
	requireAnswers(t, s)
	info, err := s.Info(t.Context())
	require.NoError(t, err)
	require.Equal(t, 3, info.Format)
	require.NoError(t, s.Close())
	requireSound(t, path)
}

// TestKilledStoreTakeoverFails lets each commit fail with which the journal is taken over,
// before or after it was made: the next opening starts from wherever that was.
func TestKilledStoreTakeoverFails(t *testing.T) {
	t.Parallel()
	for _, made := range []bool{false, true} {
		t.Run(fmt.Sprintf("commit made %t", made), func(t *testing.T) {
			t.Parallel()
			n := 1
			for failNthTakeover(t, n, made) {
				n++
			}
			require.Greater(t, n, 1, "there are commits to fail")
		})
	}
}

func failNthTakeover(t *testing.T, n int, made bool) (failed bool) {
	t.Helper()
	path, service, records := killedStore(t)
	visitor := service
	idem.Internal.Opening(&visitor).Visitor = true // which commits nothing in the background
	hook.Of(&visitor).Commit = func(commit func() error) error {
		if n--; n != 0 {
			return commit()
		}
		if made {
			return errors.Join(commit(), errInjected)
		}
		return errInjected
	}
	s, err := idem.OpenBoltStore(t.Context(), path, visitor)
	if failed = err != nil; failed {
		require.ErrorIs(t, err, errInjected)
	} else {
		require.NoError(t, s.Close())
	}
	s = openFault(t, path, service)
	requireRecords(t, s, records)
	require.NoError(t, s.Close())
	requireSound(t, path)
	return failed
}
