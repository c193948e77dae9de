package memtable

const (
	firstChunk = 4 << 10
	largeChunk = 64 << 10
)

// arena keeps texts that are neither changed nor freed one by one. A copy of it goes on reading what was there.
type arena struct {
	chunks [][]byte
	used   int // of the last chunk
}

// place is where a text lies.
type place struct{ chunk, from, to uint32 }

func (a *arena) add(text []byte) place {
	last := len(a.chunks) - 1
	if last < 0 || len(a.chunks[last])-a.used < len(text) {
		size := firstChunk
		if last >= 0 {
			size = min(2*len(a.chunks[last]), largeChunk)
		}
		a.chunks = append(a.chunks, make([]byte, max(size, len(text))))
		last, a.used = last+1, 0
	}
	from := a.used
	a.used += copy(a.chunks[last][from:], text)
	return place{uint32(last), uint32(from), uint32(a.used)}
}

func (a *arena) at(p place) []byte { return a.chunks[p.chunk][p.from:p.to:p.to] }
