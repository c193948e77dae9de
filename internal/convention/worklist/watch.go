package worklist

import (
	"slices"
	"time"
)

// Watch compares the Outcomes of a list with the records that its scope has now. It may be nil.
type Watch struct {
	open, done, heldBack, changed sighting
	repeats                       [3]repeatSighting

	recorded int64 // Outcomes.Recorded, or 0 if some of those records may have expired
	met      int64 // all records
	unlisted bool  // the samples prove that one of them is not of this list
}

// repeatSighting counts the duplicates of a sample by the outcome of their records.
type repeatSighting struct {
	sighting
	keys Keys
}

// sighting is which items of a sample were met.
type sighting struct {
	Sample
	met map[int]bool // by position in the sample
}

func newSighting(s Sample) sighting { return sighting{s, map[int]bool{}} }

func (s *sighting) meet(hash uint32) bool {
	at, found := slices.BinarySearch(s.Lowest, hash)
	if found {
		s.met[at] = true
	}
	return found
}

// missing returns how many items of the stored sample were not met, and whether that is an
// estimate. It is 0 if a call has replaced the sample during the count.
func (s *sighting) missing(stored Sample) (n int64, estimated bool) {
	if !slices.Equal(s.Lowest, stored.Lowest) {
		return 0, false
	}
	n = s.scale(int64(len(s.Lowest) - len(s.met)))
	return n, n > 0 && n < s.Count && s.Count > int64(len(s.Lowest))
}

// Watch returns a watch for a count at the store's time now, or nil if s is nil.
func (s *Stored) Watch(now time.Time) *Watch {
	if s == nil {
		return nil
	}
	w := &Watch{open: newSighting(s.Open), heldBack: newSighting(s.HeldBackItems), changed: newSighting(s.ChangedItems)}
	for i, sample := range []Sample{s.Repeats.Done, s.Repeats.Failed, s.Repeats.Other} {
		w.repeats[i].sighting = newSighting(sample)
	}
	if now.Before(s.DoneUntil) {
		w.done = newSighting(s.Done)
	}
	if w.done.Count == s.Done.Count {
		w.recorded = s.Recorded
	}
	return w
}

// Meet notes that an item has an unexpired record. It reports whether that is completed although
// the last call found the item changed.
func (w *Watch) Meet(id string, completed bool) (changed bool) {
	if w == nil {
		return false
	}
	hash := hashOfItem(id)
	open, done := w.open.meet(hash), w.done.meet(hash)
	w.unlisted = w.unlisted || !open && !done && w.open.covers(hash) && w.done.covers(hash)
	w.met++
	w.heldBack.meet(hash)
	return completed && w.changed.meet(hash)
}

// removed returns how many items of the list have lost their records, and whether that is an
// estimate. The number of records shows every removal, unless other records make up for some.
func (w *Watch) removed(s *Stored) (n int64, estimated bool) {
	open, openEstimated := w.open.missing(s.Open)
	done, doneEstimated := w.done.missing(s.Done)
	n, estimated = open+done, openEstimated || doneEstimated
	if w.recorded == 0 || w.recorded != s.Recorded {
		return n, estimated
	}
	lacking := w.recorded - w.met
	proven := int64(len(w.open.Lowest) - len(w.open.met) + len(w.done.Lowest) - len(w.done.met))
	if !w.unlisted && lacking >= proven {
		return lacking, false
	}
	return max(n, lacking), estimated || lacking > n
}

// MeetRepeats counts each duplicate of an item like its record, which has added one to the keys.
func (w *Watch) MeetRepeats(id string, one Keys) {
	if w == nil {
		return
	}
	for i := range w.repeats {
		r := &w.repeats[i]
		if r.Count == 0 {
			continue
		}
		hash := hashOfItem(id)
		for at, _ := slices.BinarySearch(r.Lowest, hash); at < len(r.Lowest) && r.Lowest[at] == hash && !r.met[at]; at++ {
			r.met[at] = true // another id may have the same hash
			r.keys.Add(one)
		}
	}
}

// Duplicates returns the outcomes of the duplicates whose records were met. None is Retryable,
// because a call retries only the key.
func (w *Watch) Duplicates() (sum Keys) {
	if w == nil {
		return sum
	}
	for i := range w.repeats {
		r := &w.repeats[i]
		sum.Add(Keys{
			Done: r.scale(r.keys.Done), Failed: r.scale(r.keys.Failed),
			Interrupted: r.scale(r.keys.Interrupted), Running: r.scale(r.keys.Running),
		})
	}
	return sum
}

// ChangedOutsideSample estimates for how many more items Meet would have reported a change.
func (w *Watch) ChangedOutsideSample() int64 {
	if w == nil {
		return 0
	}
	met := int64(len(w.changed.met))
	return w.changed.scale(met) - met
}

// Current returns the list as it is after a count of the scope's keys, or nil if s is nil. It adds
// to keys the duplicates, and the failed items that no record shows. w is nil if the count has
// omitted records, and then the list is as the last call left it.
func (s *Stored) Current(keys *Keys, w *Watch) *List {
	if s == nil {
		return nil
	}
	list := s.List
	list.HeldBack = s.HeldBackItems.Count
	var removed int64
	if w != nil {
		removed, list.Estimated = w.removed(s)
		list.HeldBack, _ = w.heldBack.missing(s.HeldBackItems)
		changed := min(keys.Done, w.ChangedOutsideSample())
		keys.Done, keys.Failed = keys.Done-changed, keys.Failed+changed
		duplicates := w.Duplicates()
		keys.Add(duplicates)
		list.Duplicates = duplicates.Total()
	}
	keys.Failed += list.HeldBack
	switch {
	case list.Items == nil:
		list.AtLeast, list.Estimated = list.AtLeast+removed, false
	case list.NotStarted == nil:
		list.NotStarted, list.Estimated = new(max(0, *list.Items-keys.Total())), true
	default:
		list.NotStarted = new(max(0, *list.NotStarted-list.HeldBack) + removed)
	}
	return &list
}
