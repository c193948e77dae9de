package runvalue

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestShortOutput(t *testing.T) {
	t.Parallel()
	chunk := Chunk{Stderr, []byte(`"data":"stored" ` + "\xff")}
	for name, c := range map[string]struct {
		result Result
		short  bool
		want   []byte
	}{
		"no output":  {Result{}, true, nil},
		"one chunk":  {Result{Chunks: []Chunk{chunk}}, true, chunk.Data},
		"two chunks": {Result{Chunks: []Chunk{chunk, chunk}}, false, nil},
		"stored":     {Result{Chunks: []Chunk{chunk}, Stored: &Stored{}}, false, nil},
	} {
		value, err := json.Marshal(c.result)
		require.NoError(t, err)
		output, short := ShortOutput(value)
		require.Equal(t, c.short, short, name)
		require.Equal(t, string(c.want), string(output), name)
	}
}
