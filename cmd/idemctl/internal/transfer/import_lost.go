package transfer

import (
	"bytes"
	"context"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/internal/engine/format"
)

// maxSpared bounds the exceptions that an import adds to lost ranges, because every commit rewrites them.
const maxSpared = 1024

// acceptLossHint is the way out of every import that cannot keep lost keys blocked.
const acceptLossHint = "--accept-loss, which lets the lost keys run again"

// planLost returns the lost ranges of the export that the store does not have yet.
func (l *loader) planLost(ctx context.Context) ([]byte, error) {
	lost, err := format.DecodeLost(l.src.contents.Lost)
	if err != nil || len(lost) == 0 {
		return nil, err
	}
	if !l.has.File {
		return nil, app.Fail(app.ExitFailure, acceptLossHint,
			"this store cannot block the keys that the source lost to corruption, as a file store can: nothing was imported")
	}
	known, err := format.DecodeLost(l.has.Lost)
	if err != nil {
		return nil, err
	}
	l.plan.Lost = len(lost)
	l.Warn("the source lost records to corruption: their keys stay blocked; see %s", l.Hint("check"))
	for i := range lost {
		lost[i].Until = lost[i].Until.Add(l.longer)
	}
	lost = slices.DeleteFunc(lost, func(r format.LostRange) bool {
		return slices.ContainsFunc(known, func(k format.LostRange) bool {
			return k.From == r.From && k.To == r.To && slices.Equal(k.Keys, r.Keys) && bytes.Equal(k.Filter, r.Filter) && !k.Until.Before(r.Until)
		})
	})
	if !l.absent && len(lost) > 0 {
		err = l.spare(ctx, lost)
	}
	return format.Losses(lost).Encode(), err
}

// spare exempts the keys that have a record in the store, so that they continue to replay.
func (l *loader) spare(ctx context.Context, lost []format.LostRange) error {
	r, err := records.OpenReader(ctx, l.App, records.Opening{Locked: true})
	if err != nil {
		return err
	}
	r.ShowParts = true
	spared := 0
	for e, err := range r.Entries(ctx, idem.Query{OmitValues: true}, func(e *records.Entry) bool { return e.Damage == nil }) {
		if err != nil {
			return err
		}
		key := e.Key.String()
		for i := range lost {
			if lost[i].Covers([]byte(key)) {
				at, _ := slices.BinarySearch(lost[i].Except, key)
				lost[i].Except = slices.Insert(lost[i].Except, at, key)
				spared++
			}
		}
		if spared > maxSpared {
			return app.Fail(app.ExitFailure, acceptLossHint,
				"the key ranges that the source lost to corruption contain more than %d records of this store: nothing was imported", maxSpared)
		}
	}
	return nil
}
