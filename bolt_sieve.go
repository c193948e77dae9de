package idem

import (
	"context"
	"iter"

	"github.com/idembolt/idem/internal/core/rules"
)

// Sift is s.Scan, except that a file store may omit the records that the sieve rejects. A store
// that wraps or embeds one omits nothing, because a record that it has not seen could hide another.
func (door) Sift(ctx context.Context, s Store, q Query, by *rules.Sieve[Record]) iter.Seq2[Record, error] {
	switch file := s.(type) {
	case *BoltStore:
		return file.scan(ctx, q, &sieve{Sieve: by})
	case *TransientStore:
		return file.scan(ctx, q, &sieve{Sieve: by})
	}
	return s.Scan(ctx, q)
}

// sieve applies a rules.Sieve to the stored records of one scan.
type sieve struct {
	*rules.Sieve[Record]
	head Record // the fields read from the last record
}

// rejects reports whether the scan may omit a stored record that has not expired.
//
// It verifies the checksum, the format and the flags, but reads no field after Error and does not
// validate the key. So it may omit, as healthy, a record that was stored with an invalid key, invalid
// fields or an unknown fingerprint version. Check, a scan without conditions and a search for corrupt
// records decode everything, and report it.
func (s *sieve) rejects(key, value []byte) bool {
	if knownFormat(key, value) != nil {
		return false
	}
	d := s.head.decodeFront(value)
	d.retext(&s.head.Kind)
	d.bytes(d.uvarint()) // Owner
	d.bytes(d.uvarint()) // TraceID
	d.retext(&s.head.Error)
	if s.NeedsKey {
		s.head.Key = storedKey(key)
	}
	return !d.failed && s.head.State.Finished() && s.Rejects(&s.head)
}

// omission is a series of records that a page omits.
type omission struct {
	before int // the index of the record that follows them
	kind   string
	state  State
	count  int
}

// omit counts the record that the page's sieve has just rejected.
func (p *scannedPage) omit() {
	head := &p.sieve.head
	if n := len(p.omitted); n > 0 {
		if last := &p.omitted[n-1]; last.before == len(p.records) && last.state == head.State && last.kind == head.Kind {
			last.count++
			return
		}
	}
	p.omitted = append(p.omitted, omission{len(p.records), head.Kind, head.State, 1})
}

// report notifies the sieve of the omissions before a record, and returns the later ones.
func (s *sieve) report(omitted []omission, before int) []omission {
	for ; len(omitted) > 0 && omitted[0].before == before; omitted = omitted[1:] {
		s.Omitted(omitted[0].kind, omitted[0].state.String(), omitted[0].count)
	}
	return omitted
}
