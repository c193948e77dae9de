package runvalue

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/chunks"
	"github.com/idembolt/idem/internal/kind"
)

// ErrIncomplete is the error for output of which a part is missing or corrupt.
var ErrIncomplete = errors.New("a part of the recorded output is missing")

// ReadOutput passes the output of key's result to write, in order and in constant memory. write must not keep the data.
func (r *Result) ReadOutput(ctx context.Context, s idem.Store, key idem.Key, write func(Chunk)) error {
	for _, c := range r.Chunks {
		write(c)
	}
	if r.Stored == nil {
		return nil
	}
	var f frames
	read := 0
	for part, err := range (chunks.Value{Kind: kind.RunChunk, Key: key, Version: r.Stored.Version}).Read(ctx, s) {
		switch {
		case errors.Is(err, idem.ErrCorrupt), errors.Is(err, idem.ErrFormat), errors.Is(err, chunks.ErrMissing):
			return fmt.Errorf("%w: %w", ErrIncomplete, err)
		case err != nil:
			return err
		case !f.decode(part, write):
			return fmt.Errorf("%w: a frame is not readable", ErrIncomplete)
		}
		read++
	}
	if read != r.Stored.Records || f.left > 0 || len(f.header) > 0 {
		return ErrIncomplete
	}
	return nil
}

// frames decodes separately stored output. A frame is a uvarint and then its data. The number's lowest bit is set for standard
// error, and the others are the length. A record may end anywhere in a frame.
type frames struct {
	header []byte // as far as it was read
	stream Stream
	left   uint64 // of the frame's data
}

// decode reports false for an invalid header.
func (f *frames) decode(data []byte, write func(Chunk)) bool {
	for len(data) > 0 {
		if f.left > 0 {
			n := min(uint64(len(data)), f.left)
			write(Chunk{f.stream, data[:n]})
			data, f.left = data[n:], f.left-n
			continue
		}
		f.header, data = append(f.header, data[0]), data[1:]
		switch number, size := binary.Uvarint(f.header); {
		case size < 0:
			return false
		case size > 0:
			f.header, f.stream, f.left = f.header[:0], Stdout+Stream(number&1), number>>1
		}
	}
	return true
}
