package retry

import (
	"crypto/rand"
	"encoding/base64"
	"strings"
)

// Marks is the owner of a record that is written without a guard. It has a random mark for each of
// the record's latest writes, newest first, so that a writer can recognize its own write even after
// others have followed. It is a stored format: see docs/format.md. Any other owner has no marks.
type Marks string

const (
	marksPrefix = "w:"
	markLength  = 6
	mostMarks   = 42 // as many as an owner has room for
)

func (m Marks) list() string {
	list, marked := strings.CutPrefix(string(m), marksPrefix)
	if !marked || len(list)%markLength != 0 {
		return ""
	}
	return list
}

// Next returns the marks for the write that follows m.
func (m Marks) Next() Marks {
	var random [markLength]byte
	_, _ = rand.Read(random[:]) // it never fails
	list := base64.RawURLEncoding.EncodeToString(random[:])[:markLength] + m.list()
	return Marks(marksPrefix + list[:min(len(list), mostMarks*markLength)])
}

// Include reports whether m has the newest mark of write.
func (m Marks) Include(write Marks) bool {
	wanted := write.list()
	for list := m.list(); list != ""; list = list[markLength:] {
		if strings.HasPrefix(wanted, list[:markLength]) {
			return true
		}
	}
	return false
}

// Follow reports whether m has exactly one mark that is newer than those of old.
func (m Marks) Follow(old Marks) bool {
	list := m.list()
	return list != "" && strings.HasPrefix(old.list(), list[markLength:])
}

// Full reports whether older marks may have been dropped from m.
func (m Marks) Full() bool { return len(m.list()) >= mostMarks*markLength }
