package runner

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/idembolt/idem/internal/platform/disk"
	"github.com/idembolt/idem/internal/result"
)

// maxFrame is how much output of one stream is written at a time, so that what many
// small writes cost beside their bytes is little.
const maxFrame = 32 << 10

// Spool is output in a temporary file, in the form in which it is stored: frames, each a
// uvarint with the length of its data and, in the lowest bit, whether that is of
// standard error; then the data. result.OutputDecoder reads that form.
type Spool struct {
	file   *os.File
	out    *bufio.Writer
	stream result.Stream // of frame
	frame  []byte
	bytes  int64
}

// NewSpool makes the file. Nothing is left of it when the process is killed.
func NewSpool() (*Spool, error) {
	file, err := disk.CreateUnlinked("", "idemctl-output-")
	if err != nil {
		return nil, fmt.Errorf("temporary file: %w", err)
	}
	return &Spool{file: file, out: bufio.NewWriterSize(file, maxFrame), frame: make([]byte, 0, maxFrame)}, nil
}

// Bytes is how much output was added.
func (s *Spool) Bytes() int64 { return s.bytes }

// Add takes in output. After an error the content of the spool is of no use.
func (s *Spool) Add(stream result.Stream, data []byte) error {
	s.bytes += int64(len(data))
	for len(data) > 0 {
		if stream != s.stream || len(s.frame) == maxFrame {
			if err := s.endFrame(); err != nil {
				return err
			}
			s.stream = stream
		}
		n := min(len(data), maxFrame-len(s.frame))
		s.frame, data = append(s.frame, data[:n]...), data[n:]
	}
	return nil
}

func (s *Spool) endFrame() error {
	if len(s.frame) == 0 {
		return nil
	}
	var header [binary.MaxVarintLen64]byte
	n := binary.PutUvarint(header[:], uint64(len(s.frame))<<1|uint64(s.stream-result.Stdout))
	_, headerErr := s.out.Write(header[:n])
	_, err := s.out.Write(s.frame)
	s.frame = s.frame[:0]
	return errors.Join(headerErr, err)
}

// finish ends the adding.
func (s *Spool) finish() error { return errors.Join(s.endFrame(), s.out.Flush()) }

// Reader returns what is to be stored, from its beginning.
func (s *Spool) Reader() (io.Reader, error) {
	if err := s.finish(); err != nil {
		return nil, err
	}
	_, err := s.file.Seek(0, io.SeekStart)
	return s.file, err
}

// truncate drops all but the first n bytes of output, which must be fewer than it has.
func (s *Spool) truncate(n int64) error {
	file, err := s.Reader()
	if err != nil {
		return err
	}
	frames, start := bufio.NewReader(file), int64(0) // of the current frame in the file
	for s.bytes = 0; ; {
		header, err := binary.ReadUvarint(frames)
		if err != nil {
			return err
		}
		length := int64(header >> 1)
		if s.bytes+length > n {
			return s.replaceFrom(start, result.Stdout+result.Stream(header&1), io.LimitReader(frames, n-s.bytes))
		}
		if _, err := frames.Discard(int(length)); err != nil {
			return err
		}
		s.bytes += length
		start += int64(len(binary.AppendUvarint(nil, header))) + length
	}
}

// replaceFrom ends the file at an offset, and then adds the output in rest.
func (s *Spool) replaceFrom(offset int64, stream result.Stream, rest io.Reader) error {
	data, err := io.ReadAll(rest)
	if err != nil {
		return err
	}
	if _, err := s.file.Seek(offset, io.SeekStart); err != nil {
		return err
	}
	return errors.Join(s.file.Truncate(offset), s.Add(stream, data))
}

// Close removes the file. A nil Spool has none.
func (s *Spool) Close() {
	if s != nil {
		_ = s.file.Close()
	}
}
