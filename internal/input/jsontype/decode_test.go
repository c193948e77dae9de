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
	plain := testing.AllocsPerRun(10, func() { err = json.Unmarshal(data, new(result)) })
	require.NoError(t, err)
	require.LessOrEqual(t, testing.AllocsPerRun(10, func() { err = Unmarshal(data, new(result)) }), plain)
	require.NoError(t, err)
}
