package idem

import (
	"github.com/idembolt/idem/internal/core/readcache"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
)

// The policy of a BoltStore's cache is in internal/core/readcache/policy.go.
// A cached record has the counts that were saved; eventCounts.addTo adds the others to each answer.

// cacheCost is roughly what a record takes in memory.
func cacheCost(r *Record) int64 {
	const overhead, historyOverhead = 512, 96
	history := 0
	if r.Failures != nil {
		history = historyOverhead + len(r.Failures.LastError)
	}
	return int64(overhead + history + len(r.Value) + len(r.Key.Scope) + len(r.Key.ID) + len(r.Owner) + len(r.Error) +
		len(r.Note) + len(r.Label) + 48*(len(r.Fingerprint.parts)+len(r.Steps)) + stepBytes(r.Steps))
}

// cacheMark is taken before a read, and shows whether a write or a move of counts has overlapped it.
type cacheMark struct {
	writes uint32
	moves  uint64
}

func (s *BoltStore) markCache(key Key) cacheMark {
	return cacheMark{writes: s.cache.Mark(key), moves: s.db.Reader().CountMoves.Mark()}
}

// offerToCache offers the cache a record that was read from the engine.
func (s *BoltStore) offerToCache(mark cacheMark, rec *Record) {
	if s.cache == nil || !rec.State.Finished() { // no attempt will change a finished record
		return
	}
	s.events.cacheMisses.Add(1)
	if len(rec.Value)+stepBytes(rec.Steps) > readcache.LargestValue {
		return
	}
	admitted := s.cache.Admits(rec.Key, cacheCost(rec))
	if admitted && s.db.Reader().CountMoves.NoneSince(mark.moves) {
		kept := rec.clone()
		s.cache.Fill(mark.writes, kept.Key, &kept)
	}
}

// cachingCounter keeps the counts of cached records equal to the saved ones.
type cachingCounter struct {
	*eventCounts
	cache *readcache.Cache[Key, *Record]
}

// Take implements format.Counter. It adds the counts to the hot records, and evicts the others.
func (c cachingCounter) Take(all bool) format.Counts {
	taken := c.eventCounts.Take(all)
	if c.cache == nil || taken.Empty() {
		return taken
	}
	c.cache.DropIdle() // the store may have no janitor
	for text, encoded := range taken.Keys {
		c.cache.Update(storedKey([]byte(text)), decodeKeyCounts(encoded).addToHot)
	}
	return taken
}

// addToHot returns a copy of a cached record with the counts added, or false to evict it.
func (n keyCounts) addToHot(cached *Record) (*Record, bool) {
	if !readcache.IsHot(cached.Replays) || n.mismatches.count > 0 { // distinct mismatches do not add up
		return nil, false
	}
	rec := *cached
	rec.Replays += n.replays
	rec.LastReplayAt = clock.FromMicros(max(n.lastReplay, clock.Micros(cached.LastReplayAt)))
	return &rec, true
}
