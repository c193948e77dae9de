package wal

import (
	"encoding/binary"
	"fmt"
	"os"
)

// Tail is a reader's position in a journal that another process appends to. It never locks, writes or syncs, and keeps no file open.
// The zero value is at the beginning.
type Tail struct {
	config Config   // with the segment size and the seed of the journal that was read last
	read   position // behind the last batch that was delivered
	// seen is the latest batch that was met anywhere. Batches are written in order, so its predecessors must be readable from then on.
	seen Batch
}

type position struct {
	segment              int
	offset               int64
	generation, sequence uint64
}

// Follow calls fn, in order, with the batches above the generation flushed that it has not delivered yet. If the path names a new
// journal, it calls restart first. A batch that is being written ends the call without an error.
//
// The writer reuses a segment, or removes the journal, once the store has its batches. An error, or the absence of further batches,
// therefore counts only if the store has made no commit since flushed was read.
func (t *Tail) Follow(path string, store [16]byte, flushed uint64, restart func(), fn func(generation uint64, b Batch) error) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	c := Config{Store: store}
	if err = readHeader(f, &c); err == nil && (c.seed != t.config.seed || c.SegmentBytes != t.config.SegmentBytes) {
		*t = Tail{config: c}
		restart()
		err = t.survey(f, flushed)
	}
	if err == nil {
		err = t.follow(f, flushed, fn)
	}
	if err != nil {
		return fmt.Errorf("read journal %s: %w", path, err)
	}
	return nil
}

func (t *Tail) follow(f *os.File, flushed uint64, fn func(uint64, Batch) error) error {
	if t.read.generation <= flushed {
		t.read = position{generation: flushed}
	}
	for {
		known := t.seen
		b, at, err := t.next(f, flushed)
		switch {
		case err != nil:
			return err
		case b.generation != 0:
			if err := fn(b.generation, b); err != nil {
				return err
			}
			t.read = position{at.segment, at.offset + b.Size(), b.generation, b.sequence}
		case known.generation > flushed && known.sequence > t.read.sequence+1+uint64(known.unsynced):
			return fmt.Errorf("%w: batches before number %d are missing", ErrCorrupt, known.sequence)
		case t.seen.sequence == known.sequence:
			return nil
		}
	}
}

// next returns the batch that continues the journal, or the zero Batch. It lies behind the last one, or begins a segment.
func (t *Tail) next(f *os.File, flushed uint64) (Batch, position, error) {
	last, begun := t.read, t.read.generation > flushed
	if begun {
		b, err := t.batchAt(f, last, last.generation)
		if err != nil || b.generation == last.generation && b.sequence == last.sequence+1 {
			return b, last, err
		}
	}
	for segment := range 2 {
		at := position{segment: segment}
		b, err := t.batchAt(f, at, last.generation+1)
		if err != nil || b.generation == last.generation+1 && (!begun || b.sequence == last.sequence+1) {
			return b, at, err
		}
		t.see(b)
	}
	return Batch{}, position{}, nil
}

// batchAt returns the zero Batch unless there is a whole one of at least that generation.
func (t *Tail) batchAt(f *os.File, at position, generation uint64) (Batch, error) {
	room := t.config.SegmentBytes - at.offset
	for size := min(lookAhead, room); size > 0; {
		buf := make([]byte, size)
		if _, err := f.ReadAt(buf, headerSize+int64(at.segment)*t.config.SegmentBytes+at.offset); err != nil {
			return Batch{}, err
		}
		length := int64(binary.BigEndian.Uint32(buf[4:]))
		switch {
		case binary.BigEndian.Uint32(buf) != batchMagic || binary.BigEndian.Uint64(buf[16:]) < generation:
			return Batch{}, nil
		case length > size && length <= room:
			size = length
		default:
			return wholeBatch(buf, t.config.seed), nil
		}
	}
	return Batch{}, nil
}

func wholeBatch(buf []byte, seed uint32) Batch {
	if b, _, ok := decodeBatch(buf, seed); ok {
		return b
	}
	return Batch{}
}

// survey finds the last batch of each segment, so that a corrupt one before it is not taken for the end of the journal.
func (t *Tail) survey(f *os.File, flushed uint64) error {
	buf := make([]byte, t.config.SegmentBytes)
	for segment := range int64(2) {
		if _, err := f.ReadAt(buf, headerSize+segment*t.config.SegmentBytes); err != nil {
			return err
		}
		for at := len(buf) - sectorSize; at >= 0; at -= sectorSize {
			if binary.BigEndian.Uint64(buf[at+16:]) <= flushed {
				continue
			}
			if b := wholeBatch(buf[at:], t.config.seed); b.generation != 0 {
				t.see(b)
				break
			}
		}
	}
	return nil
}

func (t *Tail) see(b Batch) {
	if b.sequence > t.seen.sequence {
		t.seen = Batch{generation: b.generation, sequence: b.sequence, unsynced: b.unsynced}
	}
}
