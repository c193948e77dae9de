package runner

import (
	"io"

	"github.com/idembolt/idem/internal/convention/runvalue"
)

// Printer prints recorded output again, each piece to its stream. After the first error
// of a stream it goes on with the other one.
type Printer struct {
	streams [runvalue.Stderr + 1]io.Writer
	failed  [runvalue.Stderr + 1]error
}

// NewPrinter returns a printer to the two streams.
func NewPrinter(stdout, stderr io.Writer) *Printer {
	return &Printer{streams: [runvalue.Stderr + 1]io.Writer{runvalue.Stdout: stdout, runvalue.Stderr: stderr}}
}

// Print prints a piece of output.
func (p *Printer) Print(c runvalue.Chunk) {
	stream := runvalue.Stdout
	if c.Stream == runvalue.Stderr {
		stream = runvalue.Stderr
	}
	if p.failed[stream] == nil {
		_, p.failed[stream] = p.streams[stream].Write(c.Data)
	}
}

// Err returns why output could not be printed, or nil. That the reader of one stream
// has gone matters less than another error of the other one.
func (p *Printer) Err() error { return worst(p.failed) }
