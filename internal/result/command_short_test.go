package result

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestShortOutput(t *testing.T) {
	t.Parallel()
	chunk := Piece{Stderr, []byte(`"data":"stored" ` + "\xff")}
	for name, c := range map[string]struct {
		result Command
		short  bool
		want   []byte
	}{
		"no output":  {Command{}, true, nil},
		"one chunk":  {Command{Chunks: []Piece{chunk}}, true, chunk.Data},
		"two chunks": {Command{Chunks: []Piece{chunk, chunk}}, false, nil},
		"stored":     {Command{Chunks: []Piece{chunk}, Stored: &StoredOutput{}}, false, nil},
	} {
		value, err := json.Marshal(c.result)
		require.NoError(t, err)
		output, short := ShortOutput(value)
		require.Equal(t, c.short, short, name)
		require.Equal(t, string(c.want), string(output), name)
	}
}
