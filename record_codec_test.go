package idem

import (
	"bytes"
	"encoding/hex"
	"errors"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/item"
)

// sampleRecord is a failed record. TestCodecKeepsEveryField adds the stored fields that it lacks.
func sampleRecord() Record {
	at := time.Date(2026, 11, 30, 12, 34, 56, 789_123_000, time.UTC)
	return Record{
		Key: Key{Scope: "charge", ID: "order/1 é"}, State: Failed, Version: 1<<40 + 7,
		Fingerprint: Fingerprint{version: fingerprintV1, parts: []partSum{{"amount", [16]byte{1, 2, 3}}, {"id", [16]byte{0xff}}}},
		Kind:        "func", Owner: "r:00112233#4455", Attempt: 3, TraceID: "4bf92f35",
		CreatedAt: at, StartedAt: at.Add(time.Second), UpdatedAt: at.Add(time.Minute),
		LeaseUntil: at.Add(time.Hour), ExpiresAt: at.Add(24 * time.Hour),
		Value: []byte(`{"ok":true}`), ValueOmitted: 17, Error: "declined", Note: "checked by hand",
	}
}

// stamped is the stored form as a store has it.
func stamped(r *Record) []byte { return stampedAs(textOf(*r), r) }

func stampedAs(key []byte, r *Record) []byte {
	_, enc := encodeRecord(r)
	item.Stamp(key, enc, r.Version, clock.Micros(r.ExpiresAt))
	return enc
}

func textOf(r Record) []byte { return []byte(r.Key.String()) }

func TestRecordFormatIsStable(t *testing.T) {
	t.Parallel()
	golden, err := os.ReadFile("testdata/record-v1.hex")
	require.NoError(t, err)
	want, err := hex.DecodeString(strings.Join(strings.Fields(string(golden)), ""))
	require.NoError(t, err)
	rec := sampleRecord()
	require.Equal(t, hex.Dump(want), hex.Dump(stamped(&rec)))
	got, err := decodeRecord(textOf(rec), want, true)
	require.NoError(t, err)
	rec.Size = len(want)
	require.Equal(t, rec, got)
}

func anyRecord() *rapid.Generator[Record] {
	text := func(limit int) *rapid.Generator[string] { return rapid.StringN(0, -1, limit) }
	moment := rapid.Custom(func(t *rapid.T) time.Time {
		return clock.FromMicros(rapid.OneOf(rapid.Just(int64(0)), rapid.Int64Range(-1<<52, 1<<56)).Draw(t, "microseconds"))
	})
	set := rapid.Custom(func(t *rapid.T) time.Time {
		return clock.FromMicros(rapid.Int64Range(1, time.Date(9999, 12, 31, 0, 0, 0, 0, time.UTC).UnixMicro()).Draw(t, "microseconds"))
	})
	part := rapid.Custom(func(t *rapid.T) partSum {
		return partSum{text(maxPartNameBytes).Draw(t, "name"), [partSumBytes]byte(rapid.SliceOfN(rapid.Byte(), partSumBytes, partSumBytes).Draw(t, "sum"))}
	})
	return rapid.Custom(func(t *rapid.T) Record {
		r := Record{
			Key: Key{
				Scope: rapid.StringMatching(`[a-zA-Z0-9._:@-]{1,128}`).Draw(t, "scope"),
				ID:    rapid.StringMatching(`[a-z/ é鍵]{1,60}`).Draw(t, "id"),
			},
			State: rapid.SampledFrom(States()).Draw(t, "state"), Version: rapid.Uint64().Draw(t, "version"),
			Kind: text(maxKindBytes).Draw(t, "kind"), Owner: text(maxOwnerBytes).Draw(t, "owner"),
			Attempt: rapid.IntRange(0, 1<<31-1).Draw(t, "attempt"), TraceID: text(maxTraceBytes).Draw(t, "trace"),
			Label:     text(MaxLabelBytes).Draw(t, "label"),
			CreatedAt: moment.Draw(t, "created"), StartedAt: moment.Draw(t, "started"), UpdatedAt: moment.Draw(t, "updated"),
			LeaseUntil: set.Draw(t, "lease"), ExpiresAt: set.Draw(t, "expires"),
			Value:        rapid.OneOf(rapid.Just([]byte(nil)), rapid.SliceOf(rapid.Byte())).Draw(t, "value"),
			ValueOmitted: rapid.Int64Min(0).Draw(t, "omitted"),
			Error:        text(maxErrorBytes).Draw(t, "error"), Note: text(maxNoteBytes).Draw(t, "note"),
		}
		if r.State != Processing {
			r.LeaseUntil = rapid.OneOf(rapid.Just(time.Time{}), set).Draw(t, "any lease")
		}
		r.Resume = r.State == Interrupted && rapid.Bool().Draw(t, "resume")
		r.OnInterrupted = RecoveryKind(rapid.IntRange(0, 3).Draw(t, "recovery"))
		r.fence = rapid.Uint64().Draw(t, "fence")
		if names := rapid.SliceOfN(rapid.StringN(1, -1, maxErrorNameBytes), 0, maxErrorNames).Draw(t, "error names"); len(names) > 0 {
			r.ErrorNames = names
		}
		if !r.State.Finished() && len(r.ErrorNames) < maxErrorNames {
			r.Floor = rapid.Make[Floor]().Draw(t, "floor")
		}
		if len(r.ErrorNames) < maxErrorNames-2 {
			r.ArrivedAt = rapid.OneOf(rapid.Just(time.Time{}), set).Draw(t, "arrival")
		}
		for range rapid.IntRange(0, 3).Draw(t, "steps") {
			step := StepResult{Name: text(MaxStepNameBytes).Draw(t, "step"), Value: rapid.SliceOf(rapid.Byte()).Draw(t, "result")}
			r.Steps = append(r.Steps, step)
		}
		if parts := rapid.SliceOfN(part, 0, maxParts).Draw(t, "parts"); len(parts) > 0 {
			r.Fingerprint = Fingerprint{version: fingerprintV1, parts: parts}
		}
		return r
	})
}

func TestRecordRoundTrip(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		rec := anyRecord().Draw(t, "record")
		enc := stamped(&rec)
		before := bytes.Clone(enc)
		rec.Size = len(enc)

		got, err := decodeRecord(textOf(rec), enc, true)
		require.NoError(t, err)
		require.Equal(t, rec, got)
		for i := range got.Value {
			got.Value[i]++
		}
		require.Equal(t, before, enc, "the record shares no memory with its stored form")

		listed, err := decodeRecord(textOf(rec), enc, false)
		require.NoError(t, err)
		rec.Value = nil
		require.Equal(t, rec, listed)
	})
}

func TestDamagedRecordIsNeverRead(t *testing.T) {
	t.Parallel()
	rec := sampleRecord()
	key, enc := textOf(rec), stamped(&rec)
	refused := func(key, enc []byte, how string, i int) {
		t.Helper()
		got, err := decodeRecord(key, enc, true)
		require.True(t, errors.Is(err, ErrCorrupt) || errors.Is(err, ErrFormat), "%s %d: %v", how, i, err)
		require.Equal(t, Record{}, got, "%s %d", how, i)
	}
	for bit := range len(enc) * 8 {
		flipped := bytes.Clone(enc)
		flipped[bit/8] ^= 1 << (bit % 8)
		refused(key, flipped, "bit", bit)
	}
	for n := range enc {
		refused(key, enc[:n], "cut to", n)
	}
	refused(key, append(bytes.Clone(enc), 0), "longer by", 1)
	for bit := range len(key) * 8 {
		other := bytes.Clone(key)
		other[bit/8] ^= 1 << (bit % 8)
		refused(other, enc, "key bit", bit)
	}
	refused(nil, enc, "key of", 0)
}

// Even with a checksum that fits, what encodeRecord cannot have written is refused.
func TestRecordWithAValidChecksumIsChecked(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name   string
		change func(enc []byte) []byte
		want   error
	}{
		{"format of a later build", func(b []byte) []byte { b[0] = 2; return b }, ErrFormat},
		{"unknown flag", func(b []byte) []byte { b[2] |= 64; return b }, ErrFormat},
		{"label that is not there", func(b []byte) []byte { b[2] |= flagLabel; return b }, ErrCorrupt},
		{"fence that is not there", func(b []byte) []byte { b[2] |= flagFence; return b }, ErrCorrupt},
		{"error names that are not there", func(b []byte) []byte { b[2] |= flagErrorNames; return b }, ErrCorrupt},
		{"steps that are not there", func(b []byte) []byte { b[2] |= flagSteps; return b }, ErrCorrupt},
		{"to be resumed though completed", func(b []byte) []byte { b[2] |= flagResume; return b }, ErrCorrupt},
		{"unknown recovery", func(b []byte) []byte { b[3] = 4; return b }, ErrFormat},
		{"no state", func(b []byte) []byte { b[1] = 0; return b }, ErrCorrupt},
		{"state of nothing", func(b []byte) []byte { b[1] = 5; return b }, ErrCorrupt},
		{"no expiry", func(b []byte) []byte { clear(b[16:24]); return b }, ErrCorrupt},
		{"processing without a lease", func(b []byte) []byte { b[1] = byte(Processing); clear(b[24:32]); return b }, ErrCorrupt},
		{"last field cut", func(b []byte) []byte { return b[:len(b)-1] }, ErrCorrupt},
		{"trailing byte", func(b []byte) []byte { return append(b, 0) }, ErrCorrupt},
		{"header only", func(b []byte) []byte { return b[:recordHeaderSize] }, ErrCorrupt},
		{"fingerprint of a later build", func(b []byte) []byte {
			i := bytes.Index(b, []byte("amount"))
			b[i-2] = fingerprintV1 + 1
			return b
		}, ErrFormat},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			rec := sampleRecord()
			enc := tt.change(stamped(&rec))
			item.Stamp(textOf(rec), enc, item.Version(enc), item.Expires(enc))
			_, err := decodeRecord(textOf(rec), enc, true)
			require.ErrorIs(t, err, tt.want)
		})
	}
}

// FuzzDecodeRecord gives damaged bytes a checksum that fits, or the fuzzer would
// never get beyond it.
func FuzzDecodeRecord(f *testing.F) {
	rec := sampleRecord()
	f.Add(textOf(rec), stamped(&rec))
	small := Record{Key: Key{Scope: "s", ID: "i"}, State: Completed, ExpiresAt: rec.ExpiresAt}
	f.Add(textOf(small), stamped(&small))
	f.Fuzz(func(t *testing.T, key, enc []byte) {
		if _, err := decodeRecord(key, enc, true); err != nil && !errors.Is(err, ErrCorrupt) && !errors.Is(err, ErrFormat) {
			t.Fatalf("decodeRecord: %v", err)
		}
		if len(enc) < recordHeaderSize {
			return
		}
		enc = bytes.Clone(enc)
		item.Stamp(key, enc, item.Version(enc), item.Expires(enc))
		got, err := decodeRecord(key, enc, true)
		if err != nil {
			if !errors.Is(err, ErrCorrupt) && !errors.Is(err, ErrFormat) {
				t.Fatalf("decodeRecord: %v", err)
			}
			return
		}
		again := stampedAs(key, &got)
		back, err := decodeRecord(key, again, true)
		require.NoError(t, err)
		got.Size = len(again) // integers may have been spelled longer
		require.Equal(t, got, back)
	})
}

func TestStoredFailureHistory(t *testing.T) {
	t.Parallel()
	at := time.UnixMicro(36 * 36).UTC()
	late := time.Date(9999, 12, 31, 0, 0, 0, 0, time.UTC)
	longest := strings.Repeat("é", maxLastErrorBytes/2)
	for name, c := range map[string]struct {
		names, stored []string
		history       FailureHistory
	}{
		"own error": {
			history: FailureHistory{Count: 37, Since: at, LastAt: at, LastError: "declined"},
			stored:  []string{"idem.failures 11 100 100 0 ="},
		},
		"earlier error": {
			names:   []string{"|name"},
			history: FailureHistory{Count: 1, Since: at, LastAt: at, RetryAt: at, LastError: "down ="},
			stored:  []string{"|name", "idem.failures 1 100 100 100", "|down ="},
		},
		"largest": {
			names:   []string{"floor 2330 2304h0m0s 24h0m0s"},
			history: FailureHistory{Count: maxFailures, Since: late, LastAt: late, RetryAt: late, LastError: longest},
		},
		"largest head": {
			history: FailureHistory{Count: maxFailures, Since: late, LastAt: late, RetryAt: late, LastError: "declined"},
		},
	} {
		rec := sampleRecord()
		rec.ErrorNames, rec.Failures = c.names, &c.history
		data, err := MarshalRecord(rec)
		require.NoError(t, err, name)
		got, err := UnmarshalRecord(rec.Key, data)
		require.NoError(t, err, name)
		rec.Size = len(data)
		require.Equal(t, rec, got, name)

		// To an earlier release, it is a valid record with more names.
		rec.ErrorNames, rec.Failures = storedNames(&rec, nil), nil
		plain, err := MarshalRecord(rec)
		require.NoError(t, err, name)
		require.Equal(t, data, plain, name)
		if c.stored != nil {
			require.Equal(t, c.stored, rec.ErrorNames, name)
		}
	}
}

func TestErrorNamesTakePrecedenceOverTheHistory(t *testing.T) {
	t.Parallel()
	for n := 1; n <= maxErrorNames; n++ {
		rec := sampleRecord()
		rec.ErrorNames = slices.Repeat([]string{"|"}, n)
		rec.Failures = &FailureHistory{Count: 1, LastError: strings.Repeat("x", maxLastErrorBytes)}
		data, err := MarshalRecord(rec)
		require.NoError(t, err)
		got, err := UnmarshalRecord(rec.Key, data)
		require.NoError(t, err)
		require.Equal(t, rec.ErrorNames, got.ErrorNames)
		require.Equal(t, n < maxErrorNames, got.Failures != nil)
	}
}

func TestFailureHistoryMovesWithTheClock(t *testing.T) {
	t.Parallel()
	rec := sampleRecord()
	rec.Failures = &FailureHistory{Count: 1, Since: rec.CreatedAt, LastAt: rec.UpdatedAt}
	moved := rec.shifted(time.Hour)
	require.Equal(t, &FailureHistory{Count: 1, Since: moved.CreatedAt, LastAt: moved.UpdatedAt}, moved.Failures)
	require.Equal(t, rec.CreatedAt, rec.Failures.Since)
}

// A MemoryStore keeps a new field of Record by itself, but the other stores need the codec.
// docs/architecture.md lists the other places that a new field touches.
func TestCodecKeepsEveryField(t *testing.T) {
	t.Parallel()
	rec := sampleRecord()
	rec.State, rec.Resume, rec.OnInterrupted, rec.fence = Interrupted, true, RecoveryRerun, 5
	rec.Floor = Floor{Surplus: time.Hour, Retention: time.Minute, BoundHours: 26}
	rec.Label = "größe.jpg"
	rec.ArrivedAt = rec.CreatedAt
	rec.Steps, rec.ErrorNames = []StepResult{{Name: "seat", Value: []byte("1")}}, []string{"declined"}
	rec.Failures = &FailureHistory{Count: 2, Since: rec.CreatedAt, LastAt: rec.UpdatedAt, LastError: "down", RetryAt: rec.LeaseUntil}

	notStored := []string{"GraceUntil", "Replays", "LastReplayAt", "Mismatches", "DistinctMismatches", "Size"}
	for _, field := range reflect.VisibleFields(reflect.TypeFor[Record]()) {
		unset := reflect.ValueOf(rec).FieldByIndex(field.Index).IsZero()
		require.Equal(t, slices.Contains(notStored, field.Name), unset, "set %s above, or list it as not stored", field.Name)
	}

	data, err := MarshalRecord(rec)
	require.NoError(t, err)
	got, err := UnmarshalRecord(rec.Key, data)
	require.NoError(t, err)
	rec.Size = len(data)
	require.Equal(t, rec, got)
}
