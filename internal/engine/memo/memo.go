// Package memo saves counts without a commit or a sync, in space that the last commit of a file does not use and the next one
// overwrites. A crash may lose them, and whatever cannot be verified reads as absent. See "Memo" in docs/format.md.
//
// The head is written last and names each appendix by a random seed, so a crash never adds counts.
// A lookup reads at most one slot of each appendix, so a short-lived process does not pay for the
// size of the memo. If the commit that folds the appendices in finds no space, the counts are
// dropped and the caller's write continues. Only a salvage searches the space after the last page,
// and it accepts nothing but sound leaves.
package memo

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"hash/crc32"
	"io"
	"slices"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/pagewalk"
)

// The head of a memo is in the header page that the next commit overwrites.
const (
	headStart  = boltfile.HeaderSector
	headEnd    = 4096
	headPrefix = 4 + 2 // the checksum and the length of the text
)

// HeadKeys exceeds the number of keys that fit into the head.
const HeadKeys = 70

// A lookup may search every appendix, and the next commit has to store them all.
const (
	maxAppendices    = 16
	maxAppendedBytes = 2 << 20
)

// Memo is the counts that were saved after one commit, as of Read. The zero value is empty. It is safe for concurrent use.
type Memo struct {
	// Head has the counts of all hours and of a few keys. The caller must not change them.
	Head format.Counts

	commit     pagewalk.Meta
	stored     []byte // the head as it was read, even if it is invalid
	appendices []*appendix
}

// head is the stored text. Earlier releases read only its Counts.
type head struct {
	format.Counts
	Appendices []label `json:"appendices,omitempty"`
}

func headPlace(commit pagewalk.Meta) (offset int64, size int) {
	return int64((commit.TxID+1)%2)*commit.PageSize + headStart, int(min(commit.PageSize, headEnd)) - headStart
}

func checksum(seed uint32, b []byte) uint32 {
	return crc32.Update(seed, crc32.MakeTable(crc32.Castagnoli), b)
}

// Read returns the memo of a commit, which is earlier itself if nothing has changed. Appendices are read only when they are needed, and
// not again if earlier has them.
func Read(file io.ReaderAt, commit pagewalk.Meta, earlier *Memo) *Memo {
	m := &Memo{commit: commit}
	offset, size := headPlace(commit)
	b := make([]byte, size)
	if _, err := file.ReadAt(b, offset); err != nil || size < headPrefix {
		return m
	}
	m.stored = b[:min(size, headPrefix+int(binary.BigEndian.Uint16(b[4:])))]
	if commit == earlier.commit && bytes.Equal(m.stored, earlier.stored) {
		return earlier
	}
	var h head
	text := m.stored[headPrefix:]
	if binary.BigEndian.Uint32(b) != checksum(uint32(commit.TxID), text) || json.Unmarshal(text, &h) != nil {
		return m
	}
	m.Head = h.Counts
	for i, l := range h.Appendices {
		switch {
		case !m.hasRoom(l):
			return m
		case i < len(earlier.appendices) && earlier.appendices[i].label == l:
			m.appendices = append(m.appendices, earlier.appendices[i])
		default:
			m.appendices = append(m.appendices, &appendix{label: l, file: io.NewSectionReader(file, m.end(), int64(l.Size))})
		}
	}
	return m
}

// end returns the offset of the next appendix. The first one follows the last page of the commit.
func (m *Memo) end() int64 {
	end := m.commit.Size()
	for _, a := range m.appendices {
		end += int64(a.Size)
	}
	return end
}

func (m *Memo) hasRoom(l label) bool {
	return len(m.appendices) < maxAppendices && m.end()+int64(l.Size) <= m.commit.Size()+maxAppendedBytes
}

// Stored returns bytes of the header pages that differ once the memo has changed, or nil if it was not read from a file.
func (m *Memo) Stored() (offset int64, b []byte) {
	offset, _ = headPlace(m.commit)
	return offset, m.stored
}

// HasAppendices reports whether there are counts in addition to Head.
func (m *Memo) HasAppendices() bool { return len(m.appendices) > 0 }

// appendedFor returns the counts of a key in addition to Head, or nil. The newest appendix that has the key includes the earlier ones.
func (m *Memo) appendedFor(key []byte) []byte {
	if !m.HasAppendices() {
		return nil
	}
	at := placeOf(key)
	for _, a := range slices.Backward(m.appendices) {
		if sum := a.find(key, at); sum != nil {
			return sum
		}
	}
	return nil
}

// AddKey returns the sum plus all counts of a key.
func (m *Memo) AddKey(sum, key []byte, counter format.Counter) []byte {
	for _, delta := range [][]byte{m.appendedFor(key), m.Head.Keys[string(key)]} {
		if delta != nil {
			sum = counter.AddKey(sum, delta)
		}
	}
	return sum
}

// Appended returns the counts in addition to Head. The memo does not depend on the file afterwards.
func (m *Memo) Appended() format.Counts {
	sums := make(map[string][]byte)
	for _, a := range m.appendices {
		a.each(func(key, sum []byte) { sums[string(key)] = sum })
	}
	return format.Counts{Keys: sums}
}

// All returns the sum of Head and Appended.
func (m *Memo) All(counter format.Counter) format.Counts {
	sums := m.Appended().Keys
	for key, delta := range m.Head.Keys {
		sums[key] = counter.AddKey(sums[key], delta)
	}
	return format.Counts{Keys: sums, Hours: m.Head.Hours}
}

// KeysSince returns the keys that may have more counts than in the memo that Read was given.
func (m *Memo) KeysSince(earlier *Memo) (keys [][]byte) {
	for key := range m.Head.Keys {
		keys = append(keys, []byte(key))
	}
	for _, a := range m.appendices {
		if !slices.Contains(earlier.appendices, a) {
			a.each(func(key, _ []byte) { keys = append(keys, key) })
		}
	}
	return keys
}

// SetHead replaces Head in the file, and reports whether that was possible. The caller has held the file's lock since Read, and has
// committed nothing.
func (m *Memo) SetHead(file io.WriterAt, counts format.Counts) bool { return m.writeHead(file, counts) }

// Append is SetHead for any number of keys. Their counts and those in Head.Keys go into a new appendix, and the hours replace Head.Hours.
func (m *Memo) Append(file io.WriterAt, counts format.Counts, counter format.Counter) bool {
	var next builder
	var key []byte
	add := func(text string, delta []byte) {
		key = append(key[:0], text...)
		next.add(key, m.AddKey(delta, key, counter))
	}
	for text, delta := range counts.Keys {
		add(text, delta)
	}
	for text := range m.Head.Keys {
		if counts.Keys[text] == nil {
			add(text, nil)
		}
	}
	l, b := next.encode(int(m.commit.PageSize))
	if !m.hasRoom(l) {
		return false
	}
	_, err := file.WriteAt(b, m.end())
	return err == nil && m.writeHead(file, format.Counts{Hours: counts.Hours}, l)
}

// CopyTo makes m the memo of another file's last commit, as far as that is possible.
func (m *Memo) CopyTo(file io.WriterAt, commit pagewalk.Meta) {
	copied := &Memo{commit: commit}
	for _, a := range m.appendices {
		if _, err := file.WriteAt(a.read(0, a.Size), copied.end()); err == nil {
			copied.appendices = append(copied.appendices, a)
		}
	}
	copied.writeHead(file, m.Head)
}

func (m *Memo) writeHead(file io.WriterAt, counts format.Counts, added ...label) bool {
	h := head{Counts: counts}
	for _, a := range m.appendices {
		h.Appendices = append(h.Appendices, a.label)
	}
	h.Appendices = append(h.Appendices, added...)
	text, err := json.Marshal(h)
	offset, size := headPlace(m.commit)
	if err != nil || headPrefix+len(text) > size {
		return false
	}
	b := binary.BigEndian.AppendUint32(nil, checksum(uint32(m.commit.TxID), text))
	b = binary.BigEndian.AppendUint16(b, uint16(len(text)))
	_, err = file.WriteAt(append(b, text...), offset)
	return err == nil
}
