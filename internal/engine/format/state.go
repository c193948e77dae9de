package format

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/item"
	"github.com/idembolt/idem/internal/engine/storage"
)

// LostVersions exceeds the versions that one journal can issue. A store skips that many after
// losing its journal, so that no version is issued twice.
const LostVersions = 1 << 32

const (
	// RestoredVersions is how many versions a restored store may issue before only the clock separates it from the next restore.
	RestoredVersions = 1 << 36
	// plausibleVersions is the year 2076 in microseconds. It keeps a wrong clock from pushing versions beyond what JSON and Lua
	// represent exactly.
	plausibleVersions = 3 << 50
)

// ResumeVersion returns the version above which a backup resumes if it is restored now. A backup cannot know what its source or
// an earlier restore has issued, but no store sustains one version per microsecond. If the clock is evidently wrong, a random
// offset makes a collision unlikely.
func ResumeVersion(version uint64, taken, now time.Time) uint64 {
	resume := version + uint64(now.Sub(taken).Microseconds())
	if now.Before(taken) || resume > plausibleVersions {
		resume = version + rand.Uint64N(16*RestoredVersions)
	}
	if wall := uint64(now.UnixMicro()); wall < plausibleVersions {
		resume = max(resume, wall)
	}
	return resume + RestoredVersions
}

// State is kept with every commit.
type State struct {
	Version uint64      // highest ever given
	Time    clock.State // of the store
	Items   int64       // in the tree, without removals
	Bytes   int64       // of these
	Flushed uint64      // generation of the log that the file has all of
}

// Encode returns the stored form: 8 bytes each of version, highest time, time until which a
// service was up, items, bytes and flushed generation, and beginning and end of each downtime.
func (s State) Encode() []byte {
	b := make([]byte, 0, 6*8+16*len(s.Time.Downtimes))
	for _, v := range []int64{int64(s.Version), clock.Micros(s.Time.Now), clock.Micros(s.Time.ServedUntil), s.Items, s.Bytes, int64(s.Flushed)} {
		b = binary.BigEndian.AppendUint64(b, uint64(v))
	}
	for _, d := range s.Time.Downtimes {
		b = binary.BigEndian.AppendUint64(b, uint64(clock.Micros(d.From)))
		b = binary.BigEndian.AppendUint64(b, uint64(clock.Micros(d.To)))
	}
	return b
}

// StateBytes is the size of the largest state.
const StateBytes = 6*8 + 16*clock.MaxDowntimes

// DecodeState reverses State.Encode.
func DecodeState(b []byte) (State, error) {
	const fixed, each = 6 * 8, 2 * 8
	if withoutFlushed := fixed - 8; len(b) >= withoutFlushed && (len(b)-withoutFlushed)%each == 0 {
		// Of a build that had no log.
		b = slices.Insert(slices.Clone(b), withoutFlushed, make([]byte, 8)...)
	}
	if len(b) < fixed || (len(b)-fixed)%each != 0 {
		return State{}, fmt.Errorf("%w: the store's state has %d bytes", storage.ErrCorrupt, len(b))
	}
	at := func(i int) int64 { return int64(binary.BigEndian.Uint64(b[8*i:])) }
	s := State{
		Version: uint64(at(0)), Items: at(3), Bytes: at(4), Flushed: uint64(at(5)),
		Time: clock.State{Now: clock.FromMicros(at(1)), ServedUntil: clock.FromMicros(at(2))},
	}
	for i := 6; 8*i < len(b); i += 2 {
		s.Time.Downtimes = append(s.Time.Downtimes, clock.Span{From: clock.FromMicros(at(i)), To: clock.FromMicros(at(i + 1))})
	}
	return s, nil
}

// Follow takes over a newer version and time.
func (s *State) Follow(newer State) {
	if newer.Version >= s.Version {
		served := s.Time.ServedUntil
		s.Version, s.Time = newer.Version, newer.Time
		if s.Time.ServedUntil.IsZero() { // the end of a probation is committed alongside the journal
			s.Time.ServedUntil = served
		}
	}
}

// IsNewer reports whether an item of the tree is at least as new as a version. One that was never issued is corrupt.
func (s *State) IsNewer(old []byte, version uint64) bool {
	return old != nil && item.Version(old) >= version && item.Version(old) <= s.Version
}

// StartClock resumes store time after the newest state of a store. Only a commit records the opening.
func (s State) StartClock(m clock.Machine, source clock.Source, role clock.Role) *clock.Clock {
	if s.Version == 0 { // no retention to protect
		if wall := source().Wall; wall.After(s.Time.Now) {
			s.Time.Now = wall
		}
	}
	return m.Start(source, s.Time, role)
}
