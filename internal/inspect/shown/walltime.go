package shown

import (
	"context"
	"slices"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/expiry"
	"github.com/idembolt/idem/internal/engine/clock"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/stores/capability"
)

// This file converts between store time, which Go values and stored data hold, and the wall-clock dates that people
// type and read. See docs/failure-model.md#dates.

// lastYear is the last one that RFC 3339 can express.
const lastYear = 9999

// ClockOffset is the wall clock minus store time. The zero value converts nothing.
type ClockOffset time.Duration

// OffsetOf returns the offset that a store has reported.
func OffsetOf(info *idem.BoltInfo) ClockOffset { return ClockOffset(info.Behind - info.Ahead) }

// MeasureOffset compares a store's time with the clock of this machine.
func MeasureOffset(s idem.Store) ClockOffset {
	return ClockOffset(time.Since(idem.StoreNow(s)).Round(time.Second))
}

// OffsetOfStore returns the offset of any store. It is zero for a database server, whose time is a wall clock.
func OffsetOfStore(ctx context.Context, s idem.Store) ClockOffset {
	_, shared := capability.As[*idem.TransientStore](s) // its Info may wait for the file
	if _, memory := capability.As[*idem.MemoryStore](s); shared || memory {
		return MeasureOffset(s)
	}
	if informer, ok := capability.As[capability.Informer](s); ok {
		if info, err := capability.BriefInfo(ctx, informer); err == nil {
			return OffsetOf(&info)
		}
		return MeasureOffset(s)
	}
	return 0
}

// Matters reports whether the two clocks disagree. Smaller offsets are not applied, so that dates do not vary between commands.
func (o ClockOffset) Matters() bool { return time.Duration(o).Abs() > clock.Tolerance }

// Wall returns the date of a store time. The zero time and a permanent expiry are unchanged.
func (o ClockOffset) Wall(t time.Time) time.Time {
	if !o.Matters() || t.IsZero() || expiry.IsForever(t) {
		return t
	}
	if date := t.Add(time.Duration(o)); date.Year() <= lastYear {
		return date
	}
	return t
}

// Store is the inverse of Wall.
func (o ClockOffset) Store(date time.Time) time.Time { return (-o).Wall(date) }

// Format returns the date of a store time for a message.
func (o ClockOffset) Format(t time.Time) string { return o.Wall(t).UTC().Format(time.RFC3339) }

// Convert replaces store times by their dates. It skips nil.
func (o ClockOffset) Convert(times ...*time.Time) {
	for _, t := range times {
		if t != nil {
			*t = o.Wall(*t)
		}
	}
}

// ConvertText is Convert for times in RFC 3339.
func (o ClockOffset) ConvertText(texts ...*string) {
	for _, text := range texts {
		if text == nil || !o.Matters() {
			continue
		}
		if t, err := time.Parse(time.RFC3339Nano, *text); err == nil {
			*text = o.Wall(t).Format(time.RFC3339Nano)
		}
	}
}

// Info converts the store times of a description, except Now. Its other times are dates already.
func (o ClockOffset) Info(info idem.BoltInfo) idem.BoltInfo {
	o.Convert(&info.GraceUntil)
	return info
}

// Hours returns the offset for a history, which moves only by whole hours.
func (o ClockOffset) Hours() ClockOffset { return ClockOffset(time.Duration(o).Round(time.Hour)) }

// History returns a converted copy of a history.
func (o ClockOffset) History(hours []idem.HourCounts) []idem.HourCounts {
	hours = slices.Clone(hours)
	for i := range hours {
		o.Hours().Convert(&hours[i].Hour)
	}
	return hours
}

// Cutoff returns a typed date as store time. A duration needs no conversion.
func (o ClockOffset) Cutoff(c human.Cutoff) human.Cutoff { return c.WithDate(o.Store) }

// SparingCutoff is Cutoff for a command that deletes or changes what lies before the date. Either clock may be the wrong one, so
// the earlier reading applies, however small the offset.
func (o ClockOffset) SparingCutoff(c human.Cutoff) human.Cutoff {
	return c.WithDate(func(date time.Time) time.Time { return date.Add(-time.Duration(max(0, o))) })
}
