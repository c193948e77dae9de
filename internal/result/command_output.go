package result

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/human"
)

// ErrOutputIncomplete is the error for output of which a part is missing or corrupt.
var ErrOutputIncomplete = errors.New("a part of the recorded output is missing")

// ReadOutput passes the output of key's result to write, in order and in constant memory. write must not keep the data.
// If output is missing before End, a line on standard error takes its place.
func (r *Command) ReadOutput(ctx context.Context, s idem.Store, key idem.Key, write func(Piece)) error {
	var read int64
	err := r.ReadStart(ctx, s, key, func(c Piece) {
		read += int64(len(c.Data))
		write(c)
	})
	if r.End == nil || err != nil && !errors.Is(err, ErrOutputIncomplete) {
		return err
	}
	if gap := r.End.Offset - read; gap > 0 {
		line := Piece{Stderr, fmt.Appendf(nil, "\n[idemctl: %s of output are missing here]\n", human.Bytes(gap))}
		if r.Merged {
			line.Stream = Stdout
		}
		write(line)
	}
	repeated := max(0, read-r.End.Offset)
	for _, c := range r.End.Chunks {
		n := min(repeated, int64(len(c.Data)))
		repeated -= n
		if c.Data = c.Data[n:]; len(c.Data) > 0 {
			write(c)
		}
	}
	return err
}

// ReadStart is ReadOutput without End.
func (r *Command) ReadStart(ctx context.Context, s idem.Store, key idem.Key, write func(Piece)) error {
	for _, c := range r.Chunks {
		write(c)
	}
	if r.Stored == nil {
		return nil
	}
	frames := NewOutputDecoder(write)
	read := 0
	for part, err := range (Chunks{Kind: kind.RunChunk, Key: key, Version: r.Stored.Version}).Read(ctx, s) {
		switch {
		case errors.Is(err, idem.ErrCorrupt), errors.Is(err, idem.ErrFormat), errors.Is(err, ErrChunkMissing):
			return fmt.Errorf("%w: %w", ErrOutputIncomplete, err)
		case err != nil:
			return err
		}
		if err := frames.Decode(part); err != nil {
			return fmt.Errorf("%w: %w", ErrOutputIncomplete, err)
		}
		read++
	}
	if read != r.Stored.Records || !frames.whole() {
		return ErrOutputIncomplete
	}
	return nil
}

var errFrame = errors.New("recorded output is not readable")

// OutputDecoder decodes separately stored output. A frame is a uvarint and then its data. The number's lowest bit is set for standard
// error, and the others are the length. A record may end anywhere in a frame.
type OutputDecoder struct {
	write  func(Piece)
	header []byte // as far as it was read
	stream Stream
	left   uint64 // of the frame's data
}

// NewOutputDecoder returns a decoder that passes the output to write, which must not keep the data.
func NewOutputDecoder(write func(Piece)) *OutputDecoder { return &OutputDecoder{write: write} }

// whole reports whether the data so far ends with a complete frame.
func (d *OutputDecoder) whole() bool { return d.left == 0 && len(d.header) == 0 }

// Decode continues with the next data. It fails for an invalid header.
func (d *OutputDecoder) Decode(data []byte) error {
	for len(data) > 0 {
		if d.left > 0 {
			n := min(uint64(len(data)), d.left)
			d.write(Piece{d.stream, data[:n]})
			data, d.left = data[n:], d.left-n
			continue
		}
		d.header, data = append(d.header, data[0]), data[1:]
		switch number, size := binary.Uvarint(d.header); {
		case size < 0:
			return errFrame
		case size > 0:
			d.header, d.stream, d.left = d.header[:0], Stdout+Stream(number&1), number>>1
		}
	}
	return nil
}
