package jsontype

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestExactNumbersAreDecodedOnce(t *testing.T) {
	type result struct {
		Nanos int64
		Extra map[string]any
	}
	data := []byte(`{"Nanos":1700000000000000001,"Extra":{"f":0.30000000000000004,"id":"12345678901234567890"}}`)
	var err error
	// The counts vary, because the race detector drops some of the decoder's pooled buffers.
	// A second decoding would double them.
	plain := testing.AllocsPerRun(1000, func() { err = json.Unmarshal(data, new(result)) })
	require.NoError(t, err)
	require.Less(t, testing.AllocsPerRun(1000, func() { err = Unmarshal(data, new(result)) }), 1.5*plain)
	require.NoError(t, err)
}
