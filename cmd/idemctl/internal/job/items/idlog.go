package items

import (
	"errors"
	"fmt"
	"io"
	"math"
	"os"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/platform/disk"
)

// idLogMemory is how many bytes of ids an idLog holds in memory.
const idLogMemory = 1 << 20

// idLog stores ids, each after a byte with its length, in a temporary file once they are many.
type idLog struct {
	file    *os.File
	written int64
	recent  []byte
}

// add returns the position of the id, which must not be longer than idem.MaxIDBytes.
func (l *idLog) add(id string) (uint32, error) {
	if len(l.recent) >= idLogMemory {
		if err := l.flush(); err != nil {
			return 0, fmt.Errorf("write a temporary file (set TMPDIR to use another directory): %w", err)
		}
	}
	at := l.written + int64(len(l.recent))
	if at > math.MaxUint32 {
		return 0, errors.New("they exceed 4 GiB")
	}
	l.recent = append(append(l.recent, byte(len(id))), id...)
	return uint32(at), nil
}

func (l *idLog) flush() (err error) {
	if l.file == nil {
		if l.file, err = disk.CreateUnlinked("", "idemctl-keys-"); err != nil {
			return err
		}
	}
	_, err = l.file.WriteAt(l.recent, l.written)
	l.written, l.recent = l.written+int64(len(l.recent)), l.recent[:0]
	return err
}

func (l *idLog) get(at uint32) (string, error) {
	var entry []byte
	if int64(at) >= l.written {
		entry = l.recent[int64(at)-l.written:]
	} else {
		entry = make([]byte, 1+idem.MaxIDBytes)
		if _, err := l.file.ReadAt(entry, int64(at)); err != nil && !errors.Is(err, io.EOF) {
			return "", fmt.Errorf("read a temporary file: %w", err)
		}
	}
	return string(entry[1:][:entry[0]]), nil
}

func (l *idLog) close() {
	if l.file != nil {
		_ = l.file.Close()
	}
}
