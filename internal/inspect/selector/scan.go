package selector

import (
	"context"
	"iter"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/core/rules"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// Scan yields the records of the narrowed query, to which the caller applies Selects. A file leaves
// out most of those that their key, state, kind, error or times rule out, without decoding them.
// It passes omitted their number by kind and effective state. None is unlisted or has a wrong
// checksum, but one that was stored with invalid fields counts as healthy.
func (m *Matcher) Scan(ctx context.Context, s idem.Store, q idem.Query, omitted func(kind, state string, count int)) iter.Seq2[idem.Record, error] {
	if m == nil {
		return s.Scan(ctx, q)
	}
	// The query's prefix already selects by Prefix, and by a Scope that is no pattern.
	byKey := m.Match != "" || m.ID != "" || m.Scope != "" && !m.OneScope()
	byTime := !m.OlderThan.IsZero() || !m.Since.IsZero() || !m.ExpiresWithin.IsZero()
	// A record with the right checksum can be corrupt too, which only decoding all of it shows.
	if !byKey && !byTime && m.Error == "" && len(m.States)+len(m.Kinds) == 0 || slices.Contains(m.States, string(shown.Damaged)) {
		return s.Scan(ctx, m.Narrow(q))
	}
	lastKind, unlisted := "", false // neighbours mostly have the same kind
	rejects := func(head *idem.Record) bool {
		if head.Kind != lastKind {
			lastKind, unlisted = head.Kind, kind.Unlisted(head.Kind)
		}
		state := head.State.String() // that of a finished record is effective until it expires
		return !unlisted && (!m.selectsState(state) || !m.selectsHead(head, state) || byKey && !m.selectsKey(head.Key))
	}
	return idem.Internal.Sift(ctx, s, m.Narrow(q), &rules.Sieve[idem.Record]{Rejects: rejects, NeedsKey: byKey, Omitted: omitted})
}
