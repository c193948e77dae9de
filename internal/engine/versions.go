package engine

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"os"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/platform/durable"
)

// fenceSuffix names the file that holds the version at which the last restore of a path resumed.
const fenceSuffix = "-fence"

// resumeVersions chooses the versions of a snapshot that is opened for writing. The first commit makes the choice durable.
func (db *DB) resumeVersions(from format.Origin) {
	db.resumed = max(format.ResumeVersion(db.planned.Version, from.At, db.config.Hooks.source()().Wall), db.readFence()+format.RestoredVersions)
	db.planned.Version = db.resumed
}

// readFence returns 0 if the file is missing or corrupt.
func (db *DB) readFence() uint64 {
	b, err := os.ReadFile(db.path + fenceSuffix)
	if err != nil || len(b) != 12 || binary.BigEndian.Uint32(b[8:]) != crc32.ChecksumIEEE(b[:8]) {
		return 0
	}
	return binary.BigEndian.Uint64(b)
}

// writeFence is best effort: a store also works in a directory where it cannot create files.
func (db *DB) writeFence() {
	b := binary.BigEndian.AppendUint64(nil, db.resumed)
	_ = durable.WriteFile(db.path+fenceSuffix, bytes.NewReader(binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))), db.path)
}
