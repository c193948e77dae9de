package each

import (
	"bytes"
	"cmp"
	"sync"

	"github.com/idembolt/idem/internal/result"
)

// capture holds the two streams of one attempt or replay, including what exceeds --max-output.
type capture struct {
	mu             sync.Mutex
	closed         bool // a process that outlives its command may still write
	stdout, stderr captureStream
	both           heldOutput // of the streams that are printed together, in one piece
}

// captureStream is one stream of a capture.
type captureStream struct {
	of       *capture
	id       result.Stream
	held     *heldOutput
	tag      string            // starts every line, unless it is empty
	onLines  func(*heldOutput) // if set, gets the output whenever it ends with a whole line
	terminal bool
	last     byte // that was written
}

// Write implements io.Writer.
func (s *captureStream) Write(data []byte) (n int, err error) {
	s.of.mu.Lock()
	defer s.of.mu.Unlock()
	if s.of.closed {
		return len(data), nil
	}
	rest := data
	if s.onLines != nil {
		if end := bytes.LastIndexAny(data, "\r\n") + 1; end > 0 {
			err, rest = s.hold(data[:end]), data[end:]
			s.onLines(s.held)
		}
	}
	return len(data), cmp.Or(err, s.hold(rest))
}

// hold tags and keeps data. A carriage return starts a new line, as in a progress meter, unless a line feed follows.
func (s *captureStream) hold(data []byte) (err error) {
	if len(data) == 0 {
		return nil
	}
	if s.tag == "" {
		s.last = data[len(data)-1]
		return s.held.add(s.id, data)
	}
	var tagged []byte
	for _, c := range data {
		if s.last == '\n' || s.last == '\r' && c != '\n' {
			tagged = append(tagged, s.tag...)
		}
		if tagged, s.last = append(tagged, c), c; len(tagged) >= blockSize { // a long tag multiplies short lines
			if err := s.held.add(s.id, tagged); err != nil {
				return err
			}
			tagged = tagged[:0]
		}
	}
	return s.held.add(s.id, tagged)
}

// close ends the capture. On a terminal, it ends the last line.
func (c *capture) close() (err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	for _, s := range []*captureStream{&c.stdout, &c.stderr} {
		if s.terminal && s.last != '\n' && s.last != '\r' {
			err = cmp.Or(err, s.hold([]byte("\n")))
		}
	}
	return err
}
