package ui

import (
	"context"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/naming"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/internal/inspect/shown"
)

// keySearch is the condition of the main search field. It selects the records whose key or label
// contains a text, and those that the text selects as an id.
type keySearch struct {
	text string
	asID *selector.Matcher
}

func newKeySearch(text string) keySearch {
	return keySearch{text, (&selector.Selector{ID: text}).At(time.Time{}, 0)}
}

// pattern returns a glob with which the store can search keys. It is "" if there is no search,
// and if the text can select a key that lacks it: as an id_hash, or as the source of a hashed id.
func (k keySearch) pattern() string {
	mayBeHash := len(strings.TrimPrefix(k.text, "id_hash=")) == len(naming.HashID(""))
	if mayBeHash || (idem.Key{Scope: "scope", ID: k.text}).Validate() != nil {
		return ""
	}
	return "*" + strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(k.text) + "*"
}

func (k keySearch) selects(ctx context.Context, s idem.Store, found *shown.Found) (bool, error) {
	if strings.Contains(found.Key.String(), k.text) || strings.Contains(found.Label, k.text) {
		return true, nil
	}
	return k.asID.Selects(ctx, s, &found.Record, found.State)
}
