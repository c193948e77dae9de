package writer

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"os"

	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/platform/dirty"
	"github.com/idembolt/idem/internal/platform/disk"
)

// fenceSuffix names the file that holds the version at which the last restore of a path resumed.
const fenceSuffix = "-fence"

// resumeVersions returns the version above which a snapshot continues that is opened for writing. The first commit makes the choice
// durable.
func (w *Writer) resumeVersions(newest uint64, from format.Origin) uint64 {
	w.resumed = max(format.ResumeVersion(newest, from.At, w.Config.Source().Wall), w.readFence()+format.RestoredVersions)
	return w.resumed
}

// readFence returns 0 if the file is missing or corrupt.
func (w *Writer) readFence() uint64 {
	b, err := os.ReadFile(w.Path + fenceSuffix)
	if err != nil || len(b) != 12 || binary.BigEndian.Uint32(b[8:]) != crc32.ChecksumIEEE(b[:8]) {
		return 0
	}
	return binary.BigEndian.Uint64(b)
}

// writeFence is best effort: a store also works in a directory where it cannot create files.
func (w *Writer) writeFence() {
	defer dirty.Exclude()()
	b := binary.BigEndian.AppendUint64(nil, w.resumed)
	_ = disk.WriteFile(w.Path+fenceSuffix, bytes.NewReader(binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))), w.Path)
}
