package archive

import (
	"encoding/json"
	"io"
	"os"
)

// maxBackupHeader exceeds the header of any backup, which has neither lost ranges nor omissions.
const maxBackupHeader = 4 << 10

// IsPurgeBackup reports whether a regular file is readable and begins with the header of a purge's backup.
func IsPurgeBackup(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	var h Header
	return json.NewDecoder(io.LimitReader(f, maxBackupHeader)).Decode(&h) == nil && h.Format != 0 && h.PurgeBackup
}
