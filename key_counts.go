package idem

import (
	"encoding/binary"
	"math"
	"math/bits"

	"github.com/idembolt/idem/internal/engine/clock"
)

// keyCounts are kept beside a record, and dropped with it.
type keyCounts struct {
	replays    uint64
	lastReplay int64 // microseconds
	mismatches mismatches
}

func (n keyCounts) plus(other keyCounts) keyCounts {
	return keyCounts{
		replays:    n.replays + other.replays,
		lastReplay: max(n.lastReplay, other.lastReplay),
		mismatches: mismatches{n.mismatches.count + other.mismatches.count, n.mismatches.seen | other.mismatches.seen},
	}
}

// encode returns 8 bytes each of replays, the time of the last one, mismatches and the bitmap of their
// contents.
func (n keyCounts) encode() []byte {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, 32), n.replays)
	b = binary.BigEndian.AppendUint64(b, uint64(n.lastReplay))
	b = binary.BigEndian.AppendUint64(b, n.mismatches.count)
	return binary.BigEndian.AppendUint64(b, n.mismatches.seen)
}

// decodeKeyCounts returns no counts for bytes that encode cannot have made: what is counted is best effort.
func decodeKeyCounts(b []byte) keyCounts {
	if len(b) != 32 {
		return keyCounts{}
	}
	return keyCounts{
		replays: binary.BigEndian.Uint64(b), lastReplay: int64(binary.BigEndian.Uint64(b[8:])),
		mismatches: mismatches{count: binary.BigEndian.Uint64(b[16:]), seen: binary.BigEndian.Uint64(b[24:])},
	}
}

// fill copies counts into the record that they belong to.
func (n keyCounts) fill(r *Record) {
	if n == (keyCounts{}) {
		return
	}
	r.Replays, r.LastReplayAt = n.replays, clock.FromMicros(n.lastReplay)
	r.Mismatches, r.DistinctMismatches = n.mismatches.count, n.mismatches.distinct()
}

// mismatches counts the calls that came with other content and estimates how
// many contents there were by linear counting in one word: 16 bytes a key, and
// no fingerprint is kept.
type mismatches struct {
	count uint64
	seen  uint64
}

func (m *mismatches) add(fp Fingerprint) {
	m.count++
	m.seen |= 1 << (fp.digest() % 64)
}

func (m *mismatches) distinct() int {
	zeros := 64 - bits.OnesCount64(m.seen)
	estimate := -64 * math.Log(math.Max(float64(zeros), 1)/64)
	return int(math.Min(math.Round(estimate), float64(m.count)))
}
