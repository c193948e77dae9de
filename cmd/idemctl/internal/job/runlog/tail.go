package runlog

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
)

// withoutHead returns the frames that follow the first n bytes of output. result.OutputDecoder
// describes a frame.
func withoutHead(frames io.Reader, n int64) (io.Reader, error) {
	from := bufio.NewReader(frames)
	for n > 0 {
		header, err := binary.ReadUvarint(from)
		if err != nil {
			return nil, fmt.Errorf("read the recorded output: %w", err)
		}
		length := int64(header >> 1)
		skipped, err := io.CopyN(io.Discard, from, min(n, length))
		if err != nil {
			return nil, fmt.Errorf("read the recorded output: %w", err)
		}
		if skipped < length {
			rest := binary.AppendUvarint(nil, uint64(length-skipped)<<1|header&1)
			return io.MultiReader(bytes.NewReader(rest), from), nil
		}
		n -= skipped
	}
	return from, nil
}
