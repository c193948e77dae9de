package format

import (
	"encoding/binary"

	"github.com/idembolt/idem/internal/engine/wal"
)

// LogSuffix returns the suffix of the journal that the file requires, or "" if it needs none.
func (m Meta) LogSuffix() string {
	switch {
	case m.Get(MetaLog) == nil:
		return ""
	case m.isJournaled():
		return wal.Suffix
	}
	return wal.FormerSuffix
}

// RequireLog records that the file, in the current format, needs a journal under wal.Suffix.
func (m Meta) RequireLog() {
	m.Set(MetaLog, []byte{1})
	m.Set(MetaFormat, encodeFormat(Journaled))
}

// ReleaseLog records that the file is complete without a journal.
func (m Meta) ReleaseLog() {
	m.Set(MetaLog, nil)
	m.Set(MetaFormat, encodeFormat(m.Format()))
}

func (m Meta) isJournaled() bool { return string(m.Get(MetaFormat)) == string(encodeFormat(Journaled)) }

func encodeFormat(number int) []byte { return binary.BigEndian.AppendUint32(nil, uint32(number)) }
