package archive

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/transfer"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/txn"
)

var (
	// ErrNotExport is returned for what does not begin like an export.
	ErrNotExport = errors.New("not an idemctl export")
	// ErrDamaged is returned for an export that was changed or cut off.
	ErrDamaged = errors.New("the export is corrupt")
	// ErrEdited accompanies ErrDamaged if every line is sound, but the export as a whole is not what was written.
	ErrEdited = errors.New("lines were removed, edited or reformatted")
)

// maxLine is more than the line of the largest record has: twice the record in base64, and every byte of its texts
// escaped.
const maxLine = 2*(idem.MaxValueBytes+idem.MaxStepBytes) + 1<<20

// maxVersion is more than any store gives. A higher one would leave none to give.
const maxVersion = 1 << 53

// Contents is what an export says of itself.
type Contents struct {
	Header
	End
	Sequences []transfer.Bucket
	Edited    bool
}

// Visitor receives the contents of an export. Either function may be nil.
type Visitor struct {
	Record func(idem.Record) error
	Entry  func(transfer.Entry) error
	// Edited accepts an export that would be ErrEdited. Contents then describes the lines that remain.
	Edited bool
}

// Read is Visitor.Read for the records alone.
func Read(from io.Reader, each func(idem.Record) error) (Contents, error) {
	return Visitor{Record: each}.Read(from)
}

// Read reads an export to its end. Nothing counts before it has returned nil: only the last line shows whether the export is whole.
func (v Visitor) Read(from io.Reader) (Contents, error) {
	in, err := newLines(from)
	if err != nil {
		return Contents{}, err
	}
	r := &reader{lines: in, visit: v, unlisted: make(map[string]bool)}
	err = r.read()
	return r.found, err
}

type reader struct {
	*lines
	visit    Visitor
	found    Contents
	last     []string        // the sort key of the previous line
	unlisted map[string]bool // buckets that have entries, but no line yet
}

// anyLine has the fields that import needs of any line but the first.
type anyLine struct {
	bucketLine
	Key    string `json:"key"`
	Stored []byte `json:"stored"`
	End    bool   `json:"end"`
}

func (r *reader) read() error {
	text, err := r.header()
	for sum := sha256.New(); err == nil; {
		sum.Write(text)
		sum.Write([]byte{'\n'})
		if text, err = r.next(); errors.Is(err, io.EOF) {
			return r.damaged("the export ends after %s without its last line", recordCount(r.found.Records))
		} else if err != nil {
			return err
		}
		var l anyLine
		switch err = json.Unmarshal(text, &l); {
		case err != nil:
			err = r.damaged("it is truncated, or not one JSON object: %w", err)
		case l.End:
			return r.end(text, hex.EncodeToString(sum.Sum(nil)))
		case l.Entry != nil || l.Bucket != nil:
			err = r.bucket(&l.bucketLine)
		default:
			err = r.record(&l)
		}
	}
	return err
}

func (r *reader) header() ([]byte, error) {
	text, err := r.next()
	if err != nil {
		return nil, err
	}
	h := &r.found.Header
	if text[0] != '{' || len(text) == 1 {
		return nil, r.damaged("an export has one JSON object per line, without indentation, an enclosing array or other text")
	}
	if err := json.Unmarshal(text, h); err != nil {
		return nil, r.damaged("the header was edited or truncated: %w", err)
	}
	switch h.Format {
	case 0:
		return nil, r.damaged(`the first line has no format number in "idem_export"`)
	case formatRecords:
	case formatBuckets:
		r.limit = transfer.MaxJSON
	default:
		return nil, fmt.Errorf("the export has format %d, this build supports 1 and 2", h.Format)
	}
	if _, err := format.DecodeLost(h.Lost); err != nil {
		return nil, r.damaged("the lost ranges cannot be decoded")
	}
	return text, nil
}

// follows checks that a line sorts after the previous one.
func (r *reader) follows(key ...string) error {
	if slices.Compare(key, r.last) <= 0 {
		return r.damaged("%q is duplicated or out of order", key[len(key)-1])
	}
	r.last = key
	return nil
}

func (r *reader) record(l *anyLine) error {
	if l.Key == "" || l.Stored == nil {
		return r.damaged(`a record needs the fields "key" and "stored"`)
	}
	key, err := idem.ParseKey(l.Key)
	if err != nil {
		return r.damaged("%w", err)
	}
	rec, err := idem.UnmarshalRecord(key, l.Stored)
	if err != nil {
		return r.damaged("%w", err)
	}
	r.found.Records++
	r.found.Version = max(r.found.Version, rec.Version)
	if err := r.follows("1 records", l.Key); err != nil || r.visit.Record == nil {
		return err
	}
	return r.visit.Record(rec)
}

func (r *reader) bucket(l *bucketLine) error {
	if l.CRC != l.checksum() {
		return r.damaged("the checksum does not match")
	}
	e := l.Entry
	if e == nil {
		if err := txn.CheckEntry(l.Bucket.Name, []byte{0}); err != nil {
			return r.damaged("%w", err)
		}
		delete(r.unlisted, string(l.Bucket.Name))
		r.found.Sequences = append(r.found.Sequences, *l.Bucket)
		return r.follows("3 buckets", string(l.Bucket.Name))
	}
	if err := txn.CheckEntry(e.Bucket, e.Key); err != nil {
		return r.damaged("%w", err)
	}
	r.found.Entries++
	r.unlisted[string(e.Bucket)] = true
	if err := r.follows("2 entries", string(e.Bucket), string(e.Key)); err != nil || r.visit.Entry == nil {
		return err
	}
	return r.visit.Entry(*e)
}

// end compares the last line with what was read.
func (r *reader) end(text []byte, sum string) error {
	var end End
	if err := json.Unmarshal(text, &end); err != nil {
		return r.damaged("%w", err)
	}
	c := &r.found
	c.Version = max(c.Version, end.Version) // some exports understate it, and fencing tokens must not decrease
	c.Damaged, c.Unblocked, c.SHA256, c.Edited = end.Damaged, end.Unblocked, sum, end.SHA256 != sum
	switch {
	case c.Version > maxVersion:
		return r.damaged("version %d is out of range", c.Version)
	case len(r.unlisted) > 0:
		return r.damaged("the line with the sequence of bucket %q is missing", slices.Sorted(maps.Keys(r.unlisted))[0])
	case r.visit.Edited:
	case end.Records != c.Records:
		return r.damaged("found %s, expected %d: %w", recordCount(c.Records), end.Records, ErrEdited)
	case c.Edited:
		return r.damaged("the checksum does not match: %w", ErrEdited)
	}
	if _, err := r.next(); !errors.Is(err, io.EOF) {
		return errors.Join(err, r.damaged("unexpected data after the last line"))
	}
	return nil
}

// recordCount is "1 record" or "2 records".
func recordCount(n int) string {
	if n == 1 {
		return "1 record"
	}
	return fmt.Sprintf("%d records", n)
}
