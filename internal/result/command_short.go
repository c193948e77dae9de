package result

import (
	"bytes"
	"encoding/base64"
)

// ShortOutput returns the output in an encoded Command, if that has at most one chunk and no stored part. It is several times faster
// than decoding the Command, which matters in a search of every record.
func ShortOutput(value []byte) (output []byte, ok bool) {
	field := []byte(`"data":"`)
	_, rest, hasChunk := bytes.Cut(value, field)
	encoded, rest, _ := bytes.Cut(rest, []byte(`"`))
	if bytes.Contains(value, []byte(`"stored"`)) || bytes.Contains(rest, field) {
		return nil, false
	}
	output, err := base64.StdEncoding.AppendDecode(nil, encoded)
	return output, err == nil && (hasChunk || !bytes.Contains(value, []byte(`"chunks"`)))
}
