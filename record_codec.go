package idem

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/item"
)

// The stored form of a record, format 1. Integers are big-endian, "varint" is
// encoding/binary's, "text" is a uvarint length and that many bytes.
//
//	 0  1  format: 1
//	 1  1  state
//	 2  1  flags: bit 0, the value is not nil; bit 1, there are steps; bit 2, Resume;
//	       bit 3, there are names of errors; bit 4, there is a fence; bit 5, there is a label
//	 3  1  OnInterrupted, 0 if it is not known
//	 4  4  CRC-32C of the key's text form and of every byte here but these four
//	 8  8  version
//	16  8  ExpiresAt in microseconds since 1970 UTC
//	24  8  LeaseUntil, 0 for none
//	32     varint CreatedAt, StartedAt, UpdatedAt; uvarint Attempt, ValueOmitted
//	       text Kind, Owner, TraceID, Error, Note
//	       uvarint number of fingerprint parts; if not 0: 1 byte version, then
//	       per part text name and 16 bytes sum
//	       if there are steps: uvarint their number, per step text name and value
//	       if there are names of errors: uvarint their number, per name text;
//	       the last ones may hold ArrivedAt, the Floor and the FailureHistory
//	       if there is a fence: uvarint
//	       if there is a label: text
//	       uvarint value length, value, end of record
//
// bbolt has no checksum over values, so the record carries its own. It covers
// the key too: a record that ended up under another key is damaged.
const (
	recordFormat     = 1
	recordHeaderSize = 32
	flagValue        = 1
	flagSteps        = 2
	flagResume       = 4
	flagErrorNames   = 8
	flagFence        = 16
	flagLabel        = 32
	knownFlags       = flagValue | flagSteps | flagResume | flagErrorNames | flagFence | flagLabel
)

// MarshalRecord returns the stored form of a record, for stores outside of this
// package. The key is not in it, but is checked on reading. The form is
// described in docs/format.md. It returns the error of Record.Validate.
func MarshalRecord(rec Record) ([]byte, error) {
	if err := rec.Validate(); err != nil {
		return nil, err
	}
	key, value := encodeRecord(&rec)
	item.Stamp(key, value, rec.Version, clock.Micros(rec.ExpiresAt))
	return value, nil
}

// UnmarshalRecord reads what MarshalRecord has made of the record of key. It
// returns an error that matches ErrCorrupt for bytes that it cannot have made,
// ErrFormat for those of a later build.
func UnmarshalRecord(key Key, data []byte) (Record, error) {
	return decodeRecord([]byte(key.String()), data, true)
}

// UnmarshalRecordHead reads a record without its Value from the first bytes of a stored form of size bytes, so that a store
// need not download large values for Query.OmitValues. It verifies the checksum only if head is the whole record. After an
// error, read the whole record: its other fields may be longer than head.
func UnmarshalRecordHead(key Key, head []byte, size int) (Record, error) {
	return decodeHead([]byte(key.String()), head, max(0, size-len(head)), false)
}

// encodeRecord returns the text form of a valid record's key, and the record's stored form, but for
// its head from byte 4 to 24, which item.Stamp fills in. The two share one allocation.
func encodeRecord(r *Record) (key, value []byte) {
	const numberBytes = 40 // of the times, counts and lengths, as a rule
	names := storedNames(r, make([]string, 2))
	size := len(r.Key.Scope) + 1 + len(r.Key.ID) + recordHeaderSize + numberBytes + len(r.Kind) + len(r.Owner) + len(r.TraceID) +
		len(r.Error) + len(r.Note) + len(r.Label) + 40*len(r.Fingerprint.parts) + len(r.Value)
	for _, name := range names {
		size += 1 + len(name)
	}
	key = r.Key.appendText(make([]byte, 0, size))
	b := key[len(key) : len(key)+recordHeaderSize]
	b[0], b[1], b[3] = recordFormat, byte(r.State), byte(r.OnInterrupted)
	if r.Value != nil {
		b[2] |= flagValue
	}
	if r.Resume {
		b[2] |= flagResume
	}
	binary.BigEndian.PutUint64(b[24:], uint64(clock.Micros(r.LeaseUntil)))
	for _, t := range []time.Time{r.CreatedAt, r.StartedAt, r.UpdatedAt} {
		b = binary.AppendVarint(b, clock.Micros(t))
	}
	b = binary.AppendUvarint(b, uint64(r.Attempt))
	b = binary.AppendUvarint(b, uint64(r.ValueOmitted))
	for _, s := range []string{r.Kind, r.Owner, r.TraceID, r.Error, r.Note} {
		b = appendText(b, s)
	}
	b = binary.AppendUvarint(b, uint64(len(r.Fingerprint.parts)))
	if len(r.Fingerprint.parts) > 0 {
		b = append(b, r.Fingerprint.version)
		for _, p := range r.Fingerprint.parts {
			b = appendText(b, p.name)
			b = append(b, p.sum[:]...)
		}
	}
	if len(r.Steps) > 0 {
		b[2] |= flagSteps
		b = binary.AppendUvarint(b, uint64(len(r.Steps)))
		for _, s := range r.Steps {
			b = appendText(b, s.Name)
			b = appendText(b, s.Value)
		}
	}
	if len(names) > 0 {
		b[2] |= flagErrorNames
		b = binary.AppendUvarint(b, uint64(len(names)))
		for _, name := range names {
			b = appendText(b, name)
		}
	}
	if r.fence != 0 {
		b[2] |= flagFence
		b = binary.AppendUvarint(b, r.fence)
	}
	if r.Label != "" {
		b[2] |= flagLabel
		b = appendText(b, r.Label)
	}
	b = binary.AppendUvarint(b, uint64(len(r.Value)))
	return slices.Clip(key), append(b, r.Value...)
}

// decodeRecord reads the stored form under the key's text form. It copies: the
// record shares no memory with enc. It returns ErrFormat for a format of another
// build and ErrCorrupt for anything that encodeRecord cannot have written.
func decodeRecord(key, enc []byte, withValue bool) (Record, error) {
	return decodeHead(key, enc, 0, withValue)
}

// decodeHead is decodeRecord for a stored form that lacks the last cut bytes of its value.
func decodeHead(key, enc []byte, cut int, withValue bool) (r Record, err error) {
	if err := r.decode(key, enc, cut, withValue); err != nil {
		return Record{}, err
	}
	return r, nil
}

// decodeFront sets the fields that precede the texts, from a stored form that has a whole header.
// It returns a decoder of the rest.
func (r *Record) decodeFront(enc []byte) decoder {
	r.State, r.Version = State(enc[1]), item.Version(enc)
	r.Resume, r.OnInterrupted = enc[2]&flagResume != 0, RecoveryKind(enc[3])
	r.ExpiresAt = clock.FromMicros(item.Expires(enc))
	r.LeaseUntil = clock.FromMicros(int64(binary.BigEndian.Uint64(enc[24:])))
	d := decoder{rest: enc[recordHeaderSize:]}
	r.CreatedAt = clock.FromMicros(d.varint())
	r.StartedAt = clock.FromMicros(d.varint())
	r.UpdatedAt = clock.FromMicros(d.varint())
	r.Attempt = int(d.uvarint())
	r.ValueOmitted = int64(d.uvarint())
	return d
}

// decode is decodeHead in place, which spares a scan the copies. After an error, r is incomplete.
func (r *Record) decode(key, enc []byte, cut int, withValue bool) (err error) {
	if err := knownHead(key, enc, cut); err != nil {
		return err
	}
	*r = Record{Size: len(enc) + cut}
	if r.Key, err = ParseKey(string(key)); err != nil {
		return damaged(key, "its key is not valid")
	}
	d := r.decodeFront(enc)
	d.texts(&r.Kind, &r.Owner, &r.TraceID, &r.Error, &r.Note)
	if err := d.fingerprint(key, &r.Fingerprint); err != nil {
		return err
	}
	if enc[2]&flagSteps != 0 {
		r.Steps = d.steps()
	}
	if enc[2]&flagErrorNames != 0 {
		r.setStoredNames(d.errorNames())
	}
	if enc[2]&flagFence != 0 {
		r.fence = d.uvarint()
	}
	if enc[2]&flagLabel != 0 {
		r.Label = string(d.bytes(d.uvarint()))
		d.failed = d.failed || r.Label == ""
	}
	value := d.bytes(d.uvarint() - uint64(cut)) // an underflow fails like any excessive length
	if withValue && enc[2]&flagValue != 0 {
		r.Value = append([]byte{}, value...)
	}
	if d.failed || len(d.rest) != 0 {
		return damaged(key, "its fields are inconsistent")
	}
	if err := r.validateFields(); err != nil {
		return damaged(key, err.Error())
	}
	return nil
}

// knownFormat returns why this build cannot read a stored record, or nil.
func knownFormat(key, enc []byte) error { return knownHead(key, enc, 0) }

func knownHead(key, enc []byte, cut int) error {
	switch {
	case len(enc) < recordHeaderSize:
		return damaged(key, "it is truncated")
	case cut == 0 && !item.IsWhole(key, enc):
		return damaged(key, "its checksum does not match")
	case enc[0] != recordFormat:
		return fmt.Errorf("%w: record of %q has format %d, this build supports %d", ErrFormat, key, enc[0], recordFormat)
	case enc[2]&^knownFlags != 0 || RecoveryKind(enc[3]) > RecoveryReconcile:
		return fmt.Errorf("%w: record of %q has unknown flags", ErrFormat, key)
	}
	return nil
}

func (d *decoder) fingerprint(key []byte, fp *Fingerprint) error {
	n := d.uvarint()
	if n == 0 {
		return nil
	}
	version := d.bytes(1)
	if len(version) == 1 && version[0] != fingerprintV1 {
		return fmt.Errorf("%w: record of %q has fingerprint version %d", ErrFormat, key, version[0])
	}
	if n > maxParts {
		d.failed = true
		return nil
	}
	fp.version, fp.parts = fingerprintV1, make([]partSum, n)
	for i := range fp.parts {
		fp.parts[i].name = string(d.bytes(d.uvarint()))
		copy(fp.parts[i].sum[:], d.bytes(partSumBytes))
	}
	return nil
}

func (d *decoder) steps() []StepResult {
	n := d.uvarint()
	if n == 0 || n > MaxSteps {
		d.failed = true
		return nil
	}
	steps := make([]StepResult, n)
	for i := range steps {
		steps[i].Name = string(d.bytes(d.uvarint()))
		steps[i].Value = append([]byte{}, d.bytes(d.uvarint())...)
	}
	return steps
}

func (d *decoder) errorNames() []string {
	n := d.uvarint()
	if n == 0 || n > maxErrorNames {
		d.failed = true
		return nil
	}
	names := make([]string, n)
	for i := range names {
		names[i] = string(d.bytes(d.uvarint()))
	}
	return names
}

func damaged(key []byte, how string) error {
	return fmt.Errorf("%w: record of %q: %s", ErrCorrupt, key, how)
}

// decoder takes fields off the front of rest. After the first field that does
// not fit it has failed and yields zero values.
type decoder struct {
	rest   []byte
	failed bool
}

func (d *decoder) take(n int) {
	if n <= 0 {
		d.failed, d.rest = true, nil
		return
	}
	d.rest = d.rest[n:]
}

func (d *decoder) varint() int64 {
	v, n := binary.Varint(d.rest)
	d.take(n)
	return v
}

func (d *decoder) uvarint() uint64 {
	v, n := binary.Uvarint(d.rest)
	d.take(n)
	return v
}

func (d *decoder) bytes(n uint64) []byte {
	if n > uint64(len(d.rest)) {
		d.failed, d.rest = true, nil
		return nil
	}
	b := d.rest[:n]
	d.rest = d.rest[n:]
	return b
}

func (d *decoder) byte() byte {
	if b := d.bytes(1); b != nil {
		return b[0]
	}
	return 0
}

// texts takes several texts, at most five. They share their memory, so that a scan allocates once for all of them.
func (d *decoder) texts(fields ...*string) {
	all := d.rest
	var at [5]struct{ from, to int }
	for i := range fields {
		text := d.bytes(d.uvarint())
		at[i].to = len(all) - len(d.rest)
		at[i].from = at[i].to - len(text)
	}
	shared := string(all[:len(all)-len(d.rest)])
	for i, field := range fields {
		*field = shared[at[i].from:at[i].to]
	}
}

// retext takes a text, and allocates only if the field has another.
func (d *decoder) retext(field *string) {
	if text := d.bytes(d.uvarint()); string(text) != *field {
		*field = string(text)
	}
}

func appendText[T ~string | []byte](b []byte, s T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// leaseKeeps reports whether a stored record counts although its time is over: its attempt is trusted as long as its
// lease runs.
func leaseKeeps(c *clock.Clock, value []byte) bool {
	if len(value) < recordHeaderSize || State(value[1]) != Processing {
		return false
	}
	var rec Record
	rec.decodeFront(value)
	return leaseRunsBy(c, &rec)
}

// storedPunctual is punctual for the stored form.
func storedPunctual(value []byte) bool {
	d := decoder{rest: value[min(len(value), recordHeaderSize):]}
	for range 5 { // three times, Attempt and ValueOmitted
		d.uvarint()
	}
	var recordKind, owner string
	d.texts(&recordKind, &owner)
	return punctual(recordKind, owner)
}

// ArrivedAt, a Floor and a FailureHistory are stored as further error names, in that order. Their
// forms are described in docs/format.md.
const (
	arrivalHead   = "idem.arrived "
	floorHead     = "floor "
	failuresHead  = "idem.failures "
	failuresBase  = 36   // so that the head fits into one name
	failuresAgain = " =" // ends the head if the last error is the record's own
	failuresText  = "|"  // begins each part of the last error, so that none equals a real name
)

// storedNames returns the record's error names, followed by as much of its arrival, its floor and
// its history as fits. It uses the capacity of room.
func storedNames(r *Record, room []string) []string {
	names, h := append(room[:0], r.ErrorNames...), r.Failures
	if !r.ArrivedAt.IsZero() && len(names) < maxErrorNames-2 { // the other two matter more
		names = append(names, arrivalHead+strconv.FormatInt(clock.Micros(r.ArrivedAt), 10))
	}
	if r.Floor != (Floor{}) && r.State != Failed && len(names) < maxErrorNames {
		names = append(names, floorName(r.Floor))
	}
	if h == nil || len(names) >= maxErrorNames {
		return names
	}
	head := failuresHead + strconv.FormatInt(int64(h.Count), failuresBase)
	for _, t := range h.times() {
		head += " " + strconv.FormatInt(clock.Micros(*t), failuresBase)
	}
	if h.LastError == cutText(r.Error, maxLastErrorBytes) {
		return append(names, head+failuresAgain)
	}
	const partBytes = maxErrorNameBytes - len(failuresText)
	names = append(names, head)
	text := cutText(h.LastError, (maxErrorNames-len(names))*partBytes)
	for part := range slices.Chunk([]byte(text), partBytes) {
		names = append(names, failuresText+string(part))
	}
	return names
}

// setStoredNames is the inverse of storedNames. The record's Error must be set.
func (r *Record) setStoredNames(names []string) {
	names = r.takeFailures(names)
	if last := len(names) - 1; last >= 0 && r.State != Failed { // a failure's own name may look like a floor
		if r.Floor = parseFloor(names[last]); r.Floor != (Floor{}) {
			names = names[:last]
		}
	}
	if names = r.takeArrival(names); len(names) > 0 {
		r.ErrorNames = slices.Clip(names)
	}
}

// takeArrival sets the arrival that ends the stored names, if any, and returns the names before it.
func (r *Record) takeArrival(names []string) []string {
	last := len(names) - 1
	if last < 0 || !strings.HasPrefix(names[last], arrivalHead) {
		return names
	}
	micros, err := strconv.ParseInt(names[last][len(arrivalHead):], 10, 64)
	if err != nil {
		return names
	}
	r.ArrivedAt = clock.FromMicros(micros)
	return names[:last]
}

func floorName(f Floor) string {
	var room [maxErrorNameBytes]byte // every claim has a floor, so this allocates only the result
	name := strconv.AppendInt(append(room[:0], floorHead...), f.BoundHours, 10)
	for _, d := range [...]time.Duration{f.Surplus, f.Retention} {
		name = append(append(name, ' '), d.String()...)
	}
	return string(name)
}

// parseFloor is the inverse of floorName. It returns zero for an ordinary name.
func parseFloor(name string) Floor {
	name, found := strings.CutPrefix(name, floorHead)
	if !found {
		return Floor{}
	}
	first, rest, _ := strings.Cut(name, " ")
	second, third, _ := strings.Cut(rest, " ")
	bound, boundErr := strconv.ParseInt(first, 10, 64)
	surplus, surplusErr := time.ParseDuration(second)
	retention, retentionErr := time.ParseDuration(third)
	if boundErr != nil || surplusErr != nil || retentionErr != nil {
		return Floor{}
	}
	return Floor{Surplus: surplus, Retention: retention, BoundHours: bound}
}

// takeFailures sets the history that ends the stored names, if any, and returns the names before it.
func (r *Record) takeFailures(names []string) []string {
	at := len(names) - 1
	for at >= 0 && strings.HasPrefix(names[at], failuresText) {
		at--
	}
	if at < 0 {
		return names
	}
	head, again := strings.CutSuffix(names[at], failuresAgain)
	if r.Failures = parseFailures(head); r.Failures == nil {
		return names
	}
	var text strings.Builder
	for _, part := range names[at+1:] {
		text.WriteString(part[len(failuresText):])
	}
	if r.Failures.LastError = text.String(); again {
		r.Failures.LastError = cutText(r.Error, maxLastErrorBytes)
	}
	return names[:at]
}

// parseFailures returns a history without its last error, or nil for an ordinary name.
func parseFailures(head string) *FailureHistory {
	head, found := strings.CutPrefix(head, failuresHead)
	if !found {
		return nil
	}
	h := new(FailureHistory)
	numbers, times := strings.Fields(head), h.times()
	if len(numbers) != 1+len(times) {
		return nil
	}
	count, err := strconv.ParseInt(numbers[0], failuresBase, 32)
	if err != nil {
		return nil
	}
	h.Count = int(count)
	for i, t := range times {
		micros, err := strconv.ParseInt(numbers[1+i], failuresBase, 64)
		if err != nil {
			return nil
		}
		*t = clock.FromMicros(micros)
	}
	return h
}
