package writer

import (
	"slices"

	"github.com/idembolt/idem/internal/engine/boltfile"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/engine/format"
	"github.com/idembolt/idem/internal/engine/pagewalk"
	"github.com/idembolt/idem/internal/engine/storage"
	"github.com/idembolt/idem/internal/engine/view"
)

// Lose durably adds lost ranges. Each lasts at least as long as the items that it covers, which may be out of date.
func (w *Writer) Lose(ranges ...format.LostRange) error {
	return w.changeLost(func(root pagewalk.Bucket, l *view.View) (format.Losses, error) {
		lost, memory := slices.Clone(l.Lost), l.AllInMemory()
		for _, r := range ranges {
			r = r.Prepared()
			m := l.Merge(root, []byte(r.From), nil, memory)
			for key, value := m.Next(); key != nil && (r.To == "" || string(key) < r.To); key, value = m.Next() {
				r.Outlast(key, value)
			}
			if m.Err() != nil {
				return nil, m.Err()
			}
			lost = append(lost, r)
		}
		return lost, nil
	})
}

// AcceptLoss removes all lost ranges if the key is their name, and otherwise returns ErrConflict.
func (w *Writer) AcceptLoss(name []byte) error {
	return w.changeLost(func(_ pagewalk.Bucket, l *view.View) (format.Losses, error) {
		if !w.LostIn(l).IsNamed(name) {
			return nil, storage.ErrConflict
		}
		return nil, nil
	})
}

// ExceptFromLoss removes one key from the lost ranges.
func (w *Writer) ExceptFromLoss(key []byte) error {
	if !w.Current().Lost.Covers(key) {
		return nil
	}
	return w.changeLost(func(_ pagewalk.Bucket, l *view.View) (format.Losses, error) {
		lost := slices.Clone(l.Lost)
		for i, r := range lost {
			if r.Covers(key) {
				lost[i].Except = format.SortedSet(append(slices.Clip(r.Except), string(key)))
			}
		}
		return lost, nil
	})
}

// ExpireLost removes a range when an item with the same expiry could be removed.
func (w *Writer) ExpireLost() error {
	over := func(r format.LostRange) bool {
		return slices.ContainsFunc(w.Clock.Removable(w.Clock.Now()), func(s clock.Span) bool { return r.Until.After(s.From) && !r.Until.After(s.To) })
	}
	if w.Config.ReadOnly || !slices.ContainsFunc(w.Current().Lost, over) {
		return nil
	}
	return w.changeLost(func(_ pagewalk.Bucket, l *view.View) (format.Losses, error) { return l.Lost.Without(over), nil })
}

// changeLost replaces the lost ranges in one commit.
func (w *Writer) changeLost(change func(pagewalk.Bucket, *view.View) (format.Losses, error)) error {
	var next format.Losses
	return boltfile.AsFull(w.Health.ReadError(w.Update(Ordinary, func(tx *format.Tx) (err error) {
		if next, err = change(tx.Root, w.Current()); err != nil {
			return err
		}
		next = next.Without(format.LostRange.IsEmpty)
		tx.Meta.Set(format.MetaLost, next.Encode())
		return nil
	}, func() { w.ChangeAnswers(func(l *view.View) { l.Lost = next }) })))
}

// ChangeAnswers is Change for a commit that affects keys which it cannot name.
func (w *Writer) ChangeAnswers(change func(*view.View)) {
	w.Change(change)
	if w.Config.Invalidate != nil {
		w.Config.Invalidate()
	}
}
