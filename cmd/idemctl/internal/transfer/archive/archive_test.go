package archive_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/transfer/archive"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// records are of all kinds that a store can hold, in the order of their keys.
func records(t testing.TB) []idem.Record {
	now := time.Date(2026, 11, 30, 12, 0, 0, 0, time.UTC)
	fp, err := idem.NewFingerprint([]byte("0123456789abcdef"), map[string]int{"amount": 1})
	require.NoError(t, err)
	of := func(id string, state idem.State, change func(*idem.Record)) idem.Record {
		rec := idem.Record{
			Key: idem.Key{Scope: "s", ID: id}, State: state, Version: 7, Kind: "func", Attempt: 2, Owner: "r:1#2", TraceID: "<&\u2028>",
			CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: now.Add(time.Hour), Fingerprint: fp,
		}
		change(&rec)
		return rec
	}
	return []idem.Record{
		of("completed", idem.Completed, func(r *idem.Record) { r.Value = []byte("v") }),
		of("empty", idem.Completed, func(r *idem.Record) { r.Value = []byte{} }),
		of("failed", idem.Failed, func(r *idem.Record) { r.Error, r.ErrorNames = "\x1b[2J", []string{"declined"} }),
		of("healed", idem.Completed, func(r *idem.Record) {
			r.Failures = &idem.FailureHistory{Count: 3, Since: now.Add(-time.Hour), LastAt: now, LastError: "down\n\xff"}
		}),
		of("interrupted", idem.Interrupted, func(r *idem.Record) { r.Note = "\xff" }),
		of("large", idem.Completed, func(r *idem.Record) { r.Value = bytes.Repeat([]byte{0}, idem.MaxValueBytes) }),
		of("nil", idem.Completed, func(r *idem.Record) { r.Fingerprint = idem.Fingerprint{} }),
		of("omitted", idem.Completed, func(r *idem.Record) { r.ValueOmitted = 1 << 40 }),
		of("paused", idem.Interrupted, func(r *idem.Record) {
			r.Resume, r.Steps = true, []idem.StepResult{{Name: "seat", Value: []byte("7")}, {Name: "meal", Value: []byte{}}}
		}),
		of("processing", idem.Processing, func(r *idem.Record) { r.LeaseUntil = now.Add(time.Minute) }),
		of("waiting", idem.Interrupted, func(r *idem.Record) {
			r.Resume, r.Error = true, "down"
			r.Failures = &idem.FailureHistory{Count: 1, Since: now, LastAt: now, LastError: r.Error, RetryAt: now.Add(time.Minute)}
		}),
	}
}

func export(t testing.TB, all []idem.Record) string {
	var out bytes.Buffer
	w, err := archive.NewWriter(&out, archive.Header{Store: "id", At: all[0].CreatedAt, SecretSHA256: "s"})
	require.NoError(t, err)
	for _, rec := range all {
		require.NoError(t, w.Write(&shown.Found{Record: rec, State: rec.State.String()}))
	}
	require.NoError(t, w.Write(&shown.Found{Damage: errors.New("damaged")}))
	_, err = w.Close(12)
	require.NoError(t, err)
	return out.String()
}

func TestRoundTrip(t *testing.T) {
	t.Parallel()
	want := records(t)
	var got []idem.Record
	contents, err := archive.Read(strings.NewReader(export(t, want)), func(rec idem.Record) error {
		rec.Size = 0
		got = append(got, rec)
		return nil
	})
	require.NoError(t, err)
	require.Equal(t, want, got)
	require.Equal(t, 2, contents.Format)
	require.Equal(t, "id", contents.Store)
	require.Equal(t, 1, contents.Damaged)
	require.EqualValues(t, 12, contents.Version)
}

// Format 1 has the same lines for records. tests/upgrade imports exports that were written in it.
func TestReadFormat1(t *testing.T) {
	t.Parallel()
	want := records(t)[:2]
	lines, _, _ := strings.Cut(export(t, want), `{"end"`)
	lines = strings.Replace(lines, `"idem_export":2`, `"idem_export":1`, 1)
	end := fmt.Sprintf(`{"end":true,"records":2,"version":12,"sha256":"%x"}`, sha256.Sum256([]byte(lines)))
	var got []idem.Record
	contents, err := archive.Read(strings.NewReader(lines+end), func(rec idem.Record) error {
		rec.Size = 0
		got = append(got, rec)
		return nil
	})
	require.NoError(t, err)
	require.Equal(t, 1, contents.Format)
	require.Equal(t, want, got)
}

func TestUnderstatedVersion(t *testing.T) {
	t.Parallel()
	all := records(t)[:2]
	all[0].Version = 1 << 40
	contents, err := archive.Read(strings.NewReader(export(t, all)), func(idem.Record) error { return nil })
	require.NoError(t, err)
	require.Equal(t, all[0].Version, contents.Version)
}

// TestEveryCut: wherever an export ends too early, or one byte is another one, it is not taken for a whole one.
func TestEveryCut(t *testing.T) {
	t.Parallel()
	whole := export(t, records(t)[:2])
	ignore := func(idem.Record) error { return nil }
	for i := range strings.TrimSuffix(whole, "\n") {
		_, err := archive.Read(strings.NewReader(whole[:i]), ignore)
		require.Error(t, err, i)
		changed := []byte(whole)
		changed[i] ^= 1
		_, err = archive.Read(bytes.NewReader(changed), ignore)
		if end := strings.LastIndex(whole, `{"end"`); i < end {
			require.Error(t, err, "%d: %s", i, changed[max(0, i-10):i+1])
		}
	}
}

// TestHostile feeds what nobody has exported.
func TestHostile(t *testing.T) {
	t.Parallel()
	whole := export(t, records(t)[:2])
	lines := strings.SplitAfter(whole, "\n")
	tests := map[string]struct{ text, want string }{
		"nothing":          {"", "not an idemctl export"},
		"another format":   {strings.Replace(whole, `"idem_export":2`, `"idem_export":3`, 1), "has format 3, this build supports 1 and 2"},
		"an endless line":  {`{"idem_export":1}` + "\n" + strings.Repeat("x", 40<<20), "longer than any record"},
		"a record twice":   {lines[0] + lines[1] + lines[1] + lines[3], "duplicated"},
		"another order":    {lines[0] + lines[2] + lines[1] + lines[3], "out of order"},
		"another key":      {strings.Replace(whole, `"key":"s/completed"`, `"key":"s/c"`, 1), "checksum does not match"},
		"no key":           {strings.Replace(whole, `"key":"s/completed"`, `"key":"\u001b"`, 1), "line 2"},
		"something behind": {whole + lines[1], "unexpected data"},
		"a highest version that leaves none": {
			strings.Replace(whole, `"version":12,"sha256"`, fmt.Sprintf(`"version":%d,"sha256"`, uint64(1<<63)), 1), "is out of range",
		},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := archive.Read(strings.NewReader(tt.text), func(idem.Record) error { return nil })
			require.ErrorContains(t, err, tt.want)
		})
	}
}
