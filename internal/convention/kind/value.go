package kind

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/crc32"
)

// Check returns an error if the adapter of a kind cannot replay value. It checks only the envelope of each format, because
// the process that resolves a key need not link the adapter.
func Check(name string, value []byte) error {
	if e := Of(name); len(value) > 0 && e.replays != nil && !e.replays(value) {
		return errors.New(e.advice)
	}
	return nil
}

// isResponse checks the CRC-32C that ends an idemhttp.Response.
func isResponse(value []byte) bool {
	n := len(value) - crc32.Size
	return n > 0 && crc32.Checksum(value[:n], crc32.MakeTable(crc32.Castagnoli)) == binary.BigEndian.Uint32(value[n:])
}

// isReply checks for the format number that begins an idemrpc.Reply.
func isReply(value []byte) bool { return bytes.HasPrefix(value, []byte{0x08, 1}) }

func isResult(value []byte) bool {
	var result struct {
		ExitCode *int `json:"exit_code"`
	}
	return json.Unmarshal(value, &result) == nil && result.ExitCode != nil
}
