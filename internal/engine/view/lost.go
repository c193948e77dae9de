package view

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/memtable"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/run"
	"github.com/idembolt/idem/internal/engine/storage"
)

// Lost returns the lost ranges that have not expired. The caller must not change them.
func (r *Reader) Lost() []format.LostRange { return r.LostIn(r.Current()) }

// LostIn returns the ranges of a view that have not expired.
func (r *Reader) LostIn(l *View) format.Losses {
	return l.Lost.Without(func(lost format.LostRange) bool { return r.Clock.Expired(lost.Until, r.Clock.Now()) })
}

// Loss returns the key that names the lost ranges, or "" if there are none.
func (r *Reader) Loss() string {
	if lost := r.LostIn(r.Current()); len(lost) > 0 {
		return lost.Name()
	}
	return ""
}

// LossWarning describes the lost ranges and how to accept the loss, or returns "". It names no user's key, so it can be logged.
func (r *Reader) LossWarning() string {
	lost := r.LostIn(r.Current())
	if len(lost) == 0 {
		return ""
	}
	last := slices.MaxFunc(lost, func(a, b format.LostRange) int { return a.Until.Compare(b.Until) })
	until := r.Clock.Machine().Wall(last.Until).UTC().Format(time.RFC3339)
	if expiry.IsForever(last.Until) {
		until = "an operator accepts the loss"
	}
	return fmt.Sprintf("records were lost to corruption, and their keys are rejected until %s; to let them run again: idemctl purge --damaged %s",
		until, lost.Name())
}

// lostError returns ErrCorrupt for a key that may have been lost, and for the name of the loss.
func (r *Reader) lostError(l *View, key []byte) error {
	if len(l.Lost) == 0 {
		return nil
	}
	if lost := r.LostIn(l); lost.Covers(key) || lost.IsNamed(key) {
		return storage.Advised(fmt.Errorf("%w: the record of %q may have been lost; if its work may run again, use idemctl purge --damaged KEY", storage.ErrCorrupt, key))
	}
	return nil
}

// overlay makes the loss visible to a scan, so that no copy of the store looks complete. A covered key has an empty value. A range
// that lists no keys also appears once, where the scan enters it, under a key that ends with a zero byte.
func overlay(s format.Losses, items run.Source, prefix, after []byte) run.Source {
	if len(s) == 0 {
		return items
	}
	var keys []string
	for _, r := range s {
		if start := max(r.From, string(prefix)); len(r.Keys) == 0 && r.Spans([]byte(start)) {
			keys = append(keys, start+"\x00")
		}
		for _, key := range r.Keys {
			if key >= string(prefix) && r.Covers([]byte(key)) {
				keys = append(keys, key)
			}
		}
	}
	var marks memorySource
	for _, key := range format.SortedSet(keys) {
		if key > string(after) {
			marks = append(marks, memtable.Item{Key: []byte(key), Entry: memtable.Entry{Value: []byte{}}})
		}
	}
	return run.NewMerge(&marks, maskedSource{items, s})
}

// maskedSource empties the values of covered keys.
type maskedSource struct {
	run.Source
	lost format.Losses
}

// Next implements run.Source.
func (s maskedSource) Next() (key, value []byte) {
	if key, value = s.Source.Next(); key != nil && s.lost.Covers(key) {
		value = []byte{}
	}
	return key, value
}

// mergeCorrupt is Merge for a file with unrepaired corruption, which it shows as overlay shows a loss.
func (l *View) mergeCorrupt(root pagewalk.Bucket, prefix, after []byte, memory []memtable.Item) *run.Merge {
	from := scanStart(prefix, after)
	sources := format.ReadTree(root, l.Runs).Sources(from)
	for i, s := range sources {
		sources[i] = run.Tolerant(s, from)
	}
	return l.withMemory(memory, &provedSource{keys: run.NewMerge(sources...), root: root, runs: l.Runs})
}

// provedSource looks up each key, because a corrupt part of a newer level may have replaced its item.
type provedSource struct {
	keys run.Source
	root pagewalk.Bucket
	runs run.Set
	gone error
}

// Next implements run.Source.
func (s *provedSource) Next() (key, value []byte) {
	if key, _ = s.keys.Next(); key == nil {
		return nil, nil
	}
	value, err := format.ReadTree(s.root, s.runs).Find(key)
	if errors.Is(err, run.ErrGone) {
		s.gone = err
		return nil, nil
	}
	if value == nil {
		value = []byte{}
	}
	return key, value
}

// Err implements run.Source.
func (s *provedSource) Err() error { return cmp.Or(s.gone, s.keys.Err()) }
