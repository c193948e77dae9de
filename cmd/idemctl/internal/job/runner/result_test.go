package runner

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/result"
)

func TestRecorder(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name    string
		room    int64
		write   []string // "1text" or "2text"
		want    []string
		notKept int64
	}{
		{"nothing", 10, nil, nil, 0},
		{"order", 10, []string{"1a", "2b", "1c"}, []string{"1a", "2b", "1c"}, 0},
		{"joined", 10, []string{"1a", "1b", "2c", "2d"}, []string{"1ab", "2cd"}, 0},
		{"exactly full", 4, []string{"1ab", "2cd"}, []string{"1ab", "2cd"}, 0},
		{"cut inside", 3, []string{"1ab", "2cd"}, []string{"1ab", "2c"}, 1},
		{"nothing after a gap", 4, []string{"1abc", "2defg", "1h"}, []string{"1abc", "2d"}, 4},
		{"no room", 0, []string{"1ab"}, nil, 2},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			r := &recorder{room: tt.room}
			for _, w := range tt.write {
				r.add(result.Stream(w[0]-'0'), []byte(w[1:]))
			}
			var res Result
			r.fill(&res)
			var got []string
			for _, c := range res.Chunks {
				got = append(got, string('0'+byte(c.Stream))+string(c.Data))
			}
			require.Equal(t, tt.want, got)
			require.Equal(t, tt.notKept, res.NotKept)
			require.Nil(t, res.Large)
			r.add(result.Stdout, []byte("late"))
			require.Equal(t, len(tt.want), len(r.head), "recorded after the end")
		})
	}
}

// printed remembers what was printed, with the borders between the streams only.
type printed struct{ chunks []result.Piece }

func (p *printed) add(s result.Stream, data []byte) {
	if last := len(p.chunks) - 1; last >= 0 && p.chunks[last].Stream == s {
		p.chunks[last].Data = append(p.chunks[last].Data, data...)
		return
	}
	p.chunks = append(p.chunks, result.Piece{Stream: s, Data: bytes.Clone(data)})
}

type printedTo struct {
	*printed
	stream result.Stream
}

func (p printedTo) Write(data []byte) (int, error) {
	p.add(p.stream, data)
	return len(data), nil
}

// What was recorded is printed again in the same order, however it was chopped when it
// came and when it was stored.
func TestLargeOutputIsReplayedAsItWas(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		r := &recorder{room: 1 << 40}
		var want printed
		for i, size := range rapid.SliceOfN(rapid.SampledFrom([]int{1, 2, 63, 64, 8191, 8192, 32 << 10, MaxChunks}), 3, 40).Draw(t, "sizes") {
			stream := rapid.SampledFrom([]result.Stream{result.Stdout, result.Stderr}).Draw(t, "stream")
			data := bytes.Repeat([]byte{byte(i)}, size)
			r.add(stream, data)
			want.add(stream, data)
		}
		var res Result
		r.fill(&res)
		defer res.Large.Close()
		require.Zero(t, res.NotKept)
		var got printed
		p := NewPrinter(printedTo{&got, result.Stdout}, printedTo{&got, result.Stderr})
		if res.Large == nil {
			require.NoError(t, res.ReadOutput(t.Context(), nil, idem.Key{}, p.Print))
		} else {
			from, err := res.Large.Reader()
			require.NoError(t, err)
			stored, err := io.ReadAll(from)
			require.NoError(t, err)
			frames := result.NewOutputDecoder(p.Print)
			for part := range slices.Chunk(stored, rapid.SampledFrom([]int{1, 7, 4096, 256 << 10}).Draw(t, "parts")) {
				err = cmp.Or(err, frames.Decode(part))
			}
			require.NoError(t, err)
		}
		require.NoError(t, p.Err())
		require.Equal(t, want, got)
	})
}

// However output is chopped, what a result holds by itself is small.
func TestResultIsSmall(t *testing.T) {
	t.Parallel()
	r := &recorder{room: 64 << 20}
	for range 1 << 16 {
		r.add(result.Stdout, []byte("a"))
		r.add(result.Stderr, []byte("b"))
	}
	r.add(result.Stdout, bytes.Repeat([]byte("x"), 8<<20))
	var res Result
	r.fill(&res)
	defer res.Large.Close()
	require.EqualValues(t, 2<<16+8<<20, res.Large.Bytes())
	require.Zero(t, res.NotKept)
	enc, err := json.Marshal(res)
	require.NoError(t, err)
	require.Less(t, len(enc), 256<<10)
}

// Where the file of a large output cannot be written the beginning is kept.
func TestRecorderWithoutFile(t *testing.T) {
	t.Parallel()
	for _, before := range []int{0, 100 << 10} { // in the file when it fails
		r := &recorder{room: 1 << 40}
		r.add(result.Stdout, make([]byte, MaxChunks))
		if before == 0 {
			r.large = closedSpool(t)
		} else {
			r.add(result.Stderr, make([]byte, before))
			require.NoError(t, r.large.file.Close())
		}
		r.add(result.Stdout, make([]byte, 1<<20))
		r.add(result.Stdout, []byte("more"))
		var res Result
		r.fill(&res)
		require.Nil(t, res.Large)
		require.ErrorIs(t, res.Lost, os.ErrClosed)
		require.EqualValues(t, MaxChunks, res.OutputBytes())
		require.EqualValues(t, before+1<<20+4, res.NotKept)
	}
}

func closedSpool(t *testing.T) *Spool {
	s, err := NewSpool()
	require.NoError(t, err)
	require.NoError(t, s.file.Close())
	return s
}

func TestSpoolLeavesNothing(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	t.Setenv("TMP", dir)
	s, err := NewSpool()
	require.NoError(t, err)
	require.NoError(t, s.Add(result.Stdout, []byte("secret")))
	s.Close()
	left, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, left)

	t.Setenv("TMPDIR", filepath.Join(dir, "none"))
	t.Setenv("TMP", filepath.Join(dir, "none"))
	_, err = NewSpool()
	require.ErrorIs(t, err, os.ErrNotExist)
}

func TestStoredJSON(t *testing.T) {
	t.Parallel()
	const stored = `{"exit_code":3,"chunks":[{"fd":2,"data":"YQ=="}],"stored":{"version":7,"records":2,"bytes":9},"not_kept":4,` +
		`"started_at":"2200-01-02T03:04:05Z","duration_ns":6,"merged":true,"stdin":"consumed"}`
	var res Result
	require.NoError(t, json.Unmarshal([]byte(stored), &res))
	enc, err := json.Marshal(res)
	require.NoError(t, err)
	require.Equal(t, []byte(stored), enc)
}

func TestPrinter(t *testing.T) {
	t.Parallel()
	res := Result{Command: result.Command{Chunks: []result.Piece{
		{Stream: result.Stdout, Data: []byte("a")}, {Stream: result.Stderr, Data: []byte("\xff\x00")}, {Stream: result.Stdout, Data: []byte("c")},
	}}}
	enc, err := json.Marshal(res)
	require.NoError(t, err)
	var again Result
	require.NoError(t, json.Unmarshal(enc, &again))
	require.Equal(t, res, again)

	var out, errOut strings.Builder
	p := NewPrinter(&out, &errOut)
	require.NoError(t, again.ReadOutput(t.Context(), nil, idem.Key{}, p.Print))
	require.NoError(t, p.Err())
	require.Equal(t, "ac", out.String())
	require.Equal(t, "\xff\x00", errOut.String())

	broken := errors.New("broken")
	errOut.Reset()
	p = NewPrinter(failingWriter{broken}, &errOut)
	require.NoError(t, again.ReadOutput(t.Context(), nil, idem.Key{}, p.Print))
	require.ErrorIs(t, p.Err(), broken)
	require.Equal(t, "\xff\x00", errOut.String(), "one broken stream must not silence the other")
}

// That a reader has gone must not hide that the other stream could not be written.
func TestPrinterTellsTheWorstError(t *testing.T) {
	t.Parallel()
	full := errors.New("full")
	for _, streams := range [][2]error{{errGone, full}, {full, errGone}, {full, nil}, {nil, full}, {full, full}} {
		require.Equal(t, full, worst([3]error{result.Stdout: streams[0], result.Stderr: streams[1]}), streams)
	}
	require.Equal(t, errGone, worst([3]error{result.Stdout: errGone}))
	require.Equal(t, errGone, worst([3]error{result.Stderr: errGone}))
	require.NoError(t, worst([3]error{}))
}

type failingWriter struct{ err error }

func (w failingWriter) Write([]byte) (int, error) { return 0, w.err }
