package probe

import (
	"fmt"
	"io"
	"os"
)

// Size limits, stated in docs/probe.md.
const (
	maxBody    = 16 << 20
	maxHeaders = 1 << 20  // one file of headers
	maxCount   = 16 << 20 // the output of --effects
)

// capped is a buffer that rejects more than limit bytes.
type capped struct {
	limit int
	data  []byte
	err   error
}

func (c *capped) Write(p []byte) (int, error) {
	if len(p) > c.limit-len(c.data) {
		c.err = fmt.Errorf("the data exceeds the limit of %d MiB", c.limit>>20)
		return 0, c.err
	}
	c.data = append(c.data, p...)
	return len(p), nil
}

// readAll reads r, and fails as soon as it exceeds limit bytes.
func readAll(r io.Reader, limit int) ([]byte, error) {
	buffer := capped{limit: limit, data: []byte{}}
	_, err := io.Copy(&buffer, r)
	return buffer.data, err
}

// readFile reads a file named on the command line; - is standard input.
func readFile(name string, in io.Reader, limit int) ([]byte, error) {
	if name == "-" {
		return readAll(in, limit)
	}
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	return readAll(file, limit)
}
