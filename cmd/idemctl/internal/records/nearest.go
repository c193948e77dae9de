package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/agnivade/levenshtein"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/inspect/resolve"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// nearestCandidates bounds how many keys are compared with one that was not
// found.
const nearestCandidates = 200

// detourPrefix precedes the scope in which the proxy records a request that took a detour.
const detourPrefix = "detour:"

// nearestKeys returns up to limit existing keys that are most like text, best
// effort: of those that share its longest prefix, the ones with the fewest
// letters that differ.
func nearestKeys(ctx context.Context, s idem.Store, text string, limit int) []string {
	if detour := detourPrefix + text; slices.Contains(firstKeys(ctx, s, detour, 1), detour) {
		return []string{detour}
	}
	for prefix := text; prefix != ""; {
		_, size := utf8.DecodeLastRuneInString(prefix)
		prefix = prefix[:len(prefix)-size]
		if found := firstKeys(ctx, s, prefix, nearestCandidates); len(found) > 0 {
			slices.SortStableFunc(found, func(a, b string) int {
				return cmp.Compare(levenshtein.ComputeDistance(text, a), levenshtein.ComputeDistance(text, b))
			})
			return found[:min(len(found), limit)]
		}
	}
	return nil
}

// firstKeys returns up to limit keys with the prefix.
func firstKeys(ctx context.Context, s idem.Store, prefix string, limit int) []string {
	var keys []string
	for rec, err := range s.Scan(ctx, idem.Query{Prefix: prefix, OmitValues: true}) {
		if err != nil && rec.Key == (idem.Key{}) || len(keys) == limit {
			break
		}
		if err == nil && !kind.Unlisted(rec.BuiltinKind()) {
			keys = append(keys, rec.Key.String())
		}
	}
	return keys
}

// Find reads the record of a key and what its value says. The error for a key without one names those that are most like it.
func Find(ctx context.Context, a *app.App, key idem.Key) (e Entry, now time.Time, err error) {
	err = a.Use(ctx, app.Read, func(s app.Store) (err error) { e, now, err = find(ctx, a, s, key); return err })
	return e, now, err
}

func find(ctx context.Context, a *app.App, s app.Store, key idem.Key) (e Entry, now time.Time, err error) {
	info, err := readInfo(ctx, a, s, true)
	if err != nil {
		return e, now, err
	}
	rec, err := s.Get(ctx, key)
	if errors.Is(err, idem.ErrNotFound) {
		err = NotFound(ctx, s, key)
	} else if errors.Is(err, idem.ErrCorrupt) && info.Loss != "" {
		err = app.Fail(app.ExitFailure, a.KeyHint("purge", key, "--damaged"), "%w", err)
	}
	if err != nil {
		return e, now, err
	}
	e = Entry{Found: shown.NewJudge(s).Look(ctx, rec, nil), Offset: shown.OffsetOf(&info)}
	e.MarkChanged(ctx, s)
	_, atRest := s.(*idem.BoltStore)
	if atRest && !app.IsHeld(s) {
		e.PendingGrace = info.GraceUntil
	}
	e.Detail, e.Released = describe(&e, info.Now), resolve.ReleaseReason(ctx, s, key)
	err = AddOutputSize(ctx, s, &e)
	return e, info.Now, err
}

// expiryOf returns the expiry of a record that has not been removed yet.
func expiryOf(ctx context.Context, s idem.Store, key idem.Key) (time.Time, bool) {
	for rec, err := range s.Scan(ctx, idem.Query{Prefix: key.String(), Expired: true, OmitValues: true}) {
		return rec.ExpiresAt, err == nil && rec.Key == key && rec.Expired(idem.StoreNow(s))
	}
	return time.Time{}, false
}

// NotFound is the error for a key without a record.
func NotFound(ctx context.Context, s idem.Store, key idem.Key) error {
	message := fmt.Sprintf("no record for %q", key.String())
	if expired, ok := expiryOf(ctx, s, key); ok {
		message += fmt.Sprintf("; it expired %s ago, so the key is new", human.Age(max(0, idem.StoreNow(s).Sub(expired))))
	} else if reason := resolve.ReleaseReason(ctx, s, key); reason != "" {
		message += fmt.Sprintf("; last released by an operator: %q", reason)
	} else if near := nearestKeys(ctx, s, key.String(), 3); len(near) > 0 {
		message += "; nearest: " + strings.Join(app.QuoteAll(near), ", ")
	}
	return app.Fail(app.ExitNotFound, "", "%s", message)
}
