package wal

import "fmt"

// erasedAtOnce bounds the time for which Erase keeps the caller from appending.
const erasedAtOnce = 1 << 20

// Erase zeroes the next part of what remains of the generations up to flushed. The caller starts at 0, and passes the result to
// the next call until it is 0 again. It may append and switch in between.
func (l *Log) Erase(at int64, flushed uint64) (next int64, err error) {
	if err := l.voidTorn(); err != nil {
		return at, fmt.Errorf("erase journal: %w", err)
	}
	size := l.config.SegmentBytes
	index, from := int(at/size), at%size
	switch {
	case index == l.active:
		from = max(from, l.offset)
	case l.generation-1 > flushed:
		from = max(from, l.previous)
	}
	part, offset := make([]byte, min(erasedAtOnce, size-from)), l.segmentStart(index)+from
	if len(part) > 0 { // even if it reads as zeroes: after a failed sync, only the page cache may have them
		if _, err = l.config.WriteAt(l.file, part, offset); err == nil {
			err = l.config.Sync(l.file)
		}
	}
	if err != nil {
		return at, fmt.Errorf("erase journal: %w", err)
	}
	return (offset - headerSize + int64(len(part))) % (2 * size), nil
}
