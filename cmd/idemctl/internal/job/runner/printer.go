package runner

import (
	"io"

	"github.com/idembolt/idem/internal/result"
)

// Printer prints recorded output again, each piece to its stream. After the first error
// of a stream it goes on with the other one.
type Printer struct {
	streams [result.Stderr + 1]io.Writer
	failed  [result.Stderr + 1]error
}

// NewPrinter returns a printer to the two streams.
func NewPrinter(stdout, stderr io.Writer) *Printer {
	return &Printer{streams: [result.Stderr + 1]io.Writer{result.Stdout: stdout, result.Stderr: stderr}}
}

// Print prints a piece of output.
func (p *Printer) Print(c result.Piece) {
	stream := result.Stdout
	if c.Stream == result.Stderr {
		stream = result.Stderr
	}
	if p.failed[stream] == nil {
		_, p.failed[stream] = p.streams[stream].Write(c.Data)
	}
}

// Err returns why output could not be printed, or nil. That the reader of one stream
// has gone matters less than another error of the other one.
func (p *Printer) Err() error { return worst(p.failed) }
