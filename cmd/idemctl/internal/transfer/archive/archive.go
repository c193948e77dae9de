// Package archive is the format of idemctl export: JSON lines, of which the first describes the store and the last says
// whether everything is there.
package archive

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/convention/transfer"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// The formats of an export. All are read, and the last is written.
const (
	formatRecords = 1
	formatBuckets = 2 // adds buckets and lost ranges
)

// Header is the first line.
type Header struct {
	Format int       `json:"idem_export"`
	Store  string    `json:"store"` // its id
	At     time.Time `json:"time"`  // of the store, when the export began
	// Behind is how far At was behind the system clock; negative if it was ahead.
	Behind time.Duration `json:"behind_ns,omitzero"`
	// SecretSHA256 names the secret that fingerprints are keyed with. Secret is that itself, unless it was omitted.
	SecretSHA256 string `json:"secret_sha256"`
	Secret       []byte `json:"secret,omitempty"`
	// Buckets reports that entries and buckets follow the records.
	Buckets bool `json:"buckets,omitempty"`
	// Lost is the stored form of the lost ranges. It is in the header so that no line filter drops it.
	Lost []byte `json:"lost,omitempty"`
	// Omits describes what the store had and the export does not.
	Omits []string `json:"omits,omitempty"`
	// PurgeBackup marks the backup of a purge, which may be the only copy of its records.
	PurgeBackup bool `json:"purge_backup,omitempty"`
}

// SecretSHA256 returns the name of a secret.
func SecretSHA256(secret []byte) string {
	sum := sha256.Sum256(secret)
	return hex.EncodeToString(sum[:])
}

// line is a record. Stored is all of it, the other members are for people and other programs.
type line struct {
	admin.Record
	Stored []byte `json:"stored"`
}

// bucketLine is an entry or a bucket. Like a stored record it has a checksum, which still applies after filtering.
type bucketLine struct {
	Name   string           `json:"bucket_name"` // informational
	Entry  *transfer.Entry  `json:"entry,omitempty"`
	Bucket *transfer.Bucket `json:"bucket,omitempty"`
	CRC    uint32           `json:"crc32"`
}

func (l *bucketLine) checksum() uint32 {
	if e := l.Entry; e != nil {
		return crc32.Update(crc32.ChecksumIEEE(fmt.Appendf(nil, "%x %x ", e.Bucket, e.Key)), crc32.IEEETable, e.Value)
	}
	return crc32.ChecksumIEEE(fmt.Appendf(nil, "%x %d", l.Bucket.Name, l.Bucket.Sequence))
}

// End is the last line.
type End struct {
	End     bool   `json:"end"`
	Records int    `json:"records"`
	Damaged int    `json:"damaged"` // records that could not be read and are missing
	Version uint64 `json:"version"` // the highest that the store had given
	SHA256  string `json:"sha256"`  // of all lines before
	// Unblocked counts the damaged records that no lost range covers.
	Unblocked int `json:"unblocked,omitempty"`
	Entries   int `json:"entries,omitempty"`
}

// Writer writes an export.
type Writer struct {
	to   io.Writer
	lost []format.LostRange
	sum  hash.Hash
	end  End
	line line // reused, because encoding moves it to the heap
}

// NewWriter begins an export with its header.
func NewWriter(w io.Writer, h Header) (*Writer, error) {
	lost, err := format.DecodeLost(h.Lost)
	if err != nil {
		return nil, err
	}
	out := &Writer{sum: sha256.New(), lost: lost}
	out.to, h.Format = io.MultiWriter(w, out.sum), formatBuckets
	return out, render.WriteJSON(out.to, render.Terminal{}, h)
}

// Write adds a record. They come in the order of their keys.
func (w *Writer) Write(f *shown.Found) error {
	if f.Damage != nil {
		w.end.Damaged++
		if !w.isLost(f.Key) {
			w.end.Unblocked++
		}
		return nil
	}
	f.ExpiresAt = cmp.Or(f.GraceUntil, f.ExpiresAt) // else an import would drop it
	stored, err := idem.MarshalRecord(f.Record)
	if err != nil {
		return err
	}
	w.end.Records++
	w.line = line{admin.Internal.NewRecord(f), stored}
	return render.WriteJSON(w.to, render.Terminal{}, &w.line)
}

// isLost reports whether an unreadable key of a scan is in a lost range, or marks the start of one.
func (w *Writer) isLost(key idem.Key) bool {
	text := key.String()
	if key.ID == "" {
		text = key.Scope // a mark need not contain a slash
	}
	from, isMark := strings.CutSuffix(text, "\x00")
	return slices.ContainsFunc(w.lost, func(r format.LostRange) bool { return isMark && r.From == from || !isMark && r.Covers([]byte(text)) })
}

// WriteEntry adds an entry. They follow the records, ordered by bucket and key.
func (w *Writer) WriteEntry(e *transfer.Entry) error {
	w.end.Entries++
	return w.writeChecked(bucketLine{Name: string(e.Bucket), Entry: e})
}

// WriteBucket adds a bucket. They follow the entries, ordered by name.
func (w *Writer) WriteBucket(b *transfer.Bucket) error {
	return w.writeChecked(bucketLine{Name: string(b.Name), Bucket: b})
}

func (w *Writer) writeChecked(l bucketLine) error {
	l.CRC = l.checksum()
	return render.WriteJSON(w.to, render.Terminal{}, l)
}

// Close writes the last line, and returns it. version is the highest that the store has given by now.
func (w *Writer) Close(version uint64) (End, error) {
	w.end.End, w.end.Version, w.end.SHA256 = true, version, hex.EncodeToString(w.sum.Sum(nil))
	return w.end, render.WriteJSON(w.to, render.Terminal{}, w.end)
}
