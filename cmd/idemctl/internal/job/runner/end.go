package runner

import (
	"slices"

	"github.com/idembolt/idem/internal/result"
)

const (
	// maxEnd is how much of its last output a failure keeps, in bytes.
	maxEnd = MaxChunks / 2
	// maxEndChanges bounds the changes between the streams in it.
	maxEndChanges = maxChanges / 2
)

// lastOutput is a window on the end of a command's output.
type lastOutput struct {
	keep    int64 // Command.Keep
	printed int64
	data    []byte         // at least the last size() bytes
	changes []streamChange // at least the last maxEndChanges
}

// streamChange is the offset in the output from which it belongs to a stream.
type streamChange struct {
	offset int64
	stream result.Stream
}

func (l *lastOutput) size() int { return int(min(maxEnd, l.keep/2)) }

func (l *lastOutput) add(s result.Stream, data []byte) {
	if len(l.changes) == 0 || l.changes[len(l.changes)-1].stream != s {
		l.changes = slide(append(l.changes, streamChange{l.printed, s}), maxEndChanges)
	}
	l.data = slide(append(l.data, data...), l.size())
	l.printed += int64(len(data))
}

// slide drops all but the last n elements, once there are twice as many.
func slide[E streamChange | byte](window []E, n int) []E {
	if len(window) <= 2*n {
		return window
	}
	return slices.Delete(window, 0, len(window)-n)
}

// end returns the content of the window, or nil if it is empty.
func (l *lastOutput) end() *result.OutputEnd {
	data := l.data[max(0, len(l.data)-l.size()):]
	if len(data) == 0 {
		return nil
	}
	end := &result.OutputEnd{Offset: l.printed}
	for _, c := range slices.Backward(l.changes) {
		n := min(len(data), int(min(maxEnd, end.Offset-c.offset)))
		end.Chunks = append(end.Chunks, result.Piece{Stream: c.stream, Data: data[len(data)-n:]})
		end.Offset, data = end.Offset-int64(n), data[:len(data)-n]
		if len(data) == 0 || len(end.Chunks) == maxEndChanges {
			break
		}
	}
	slices.Reverse(end.Chunks)
	return end
}

// KeepEnd adds the last output to a result whose Chunks lack some of it, because that is where a
// failure has its error. The end takes its room from the output before it.
func (r *Result) KeepEnd() {
	head := r.OutputBytes()
	if head == r.last.printed {
		return
	}
	if r.End = r.last.end(); r.End == nil {
		return
	}
	size := r.last.printed - r.End.Offset
	r.Chunks = firstBytes(r.Chunks, min(r.last.keep, MaxChunks)-size)
	if r.Large == nil {
		r.NotKept += head - r.OutputBytes()
		return
	}
	if r.last.printed <= r.last.keep {
		return
	}
	r.NotKept += r.Large.Bytes()
	if r.Lost = r.Large.truncate(r.last.keep - size); r.Lost != nil {
		r.Large.Close()
		r.Large, r.NotKept = nil, r.NotKept-r.OutputBytes()
		return
	}
	r.NotKept -= r.Large.Bytes()
}

// firstBytes returns the pieces that hold the first n bytes.
func firstBytes(pieces []result.Piece, n int64) (first []result.Piece) {
	for _, c := range pieces {
		if n == 0 {
			break
		}
		c.Data = c.Data[:min(n, int64(len(c.Data)))]
		first, n = append(first, c), n-int64(len(c.Data))
	}
	return first
}
