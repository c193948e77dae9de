package ui

import (
	"net/http"
	"net/url"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/inspect/kinds"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/token"
)

// tokenList is a page of one-time tokens. It names them by the keys of their records, which tell nobody the tokens.
type tokenList struct {
	Now    time.Time
	Tokens []tokenRow
	Next   string // address of the next page, or ""
	Partly bool   // the time was over before the page was full
}

type tokenRow struct {
	idem.Key
	token.Status
	Damaged bool
}

// Short is enough of the key to tell tokens apart.
func (t tokenRow) Short() string {
	const digits = 12 // of 64
	if len(t.ID) <= digits {
		return t.Key.String()
	}
	return t.Scope + "/" + t.ID[:digits] + "…"
}

func (h *Handler) tokens(r *http.Request) (answer, error) {
	l, after := tokenList{Now: idem.StoreNow(h.guard.Store())}, r.URL.Query().Get("after")
	next, err := h.search(r.Context(), idem.Query{After: after}, selector.OfKind(kind.Token), pageRecords, func(part *selector.Part) bool {
		for _, found := range part.Found {
			if !kinds.Describable(&found) {
				continue
			}
			status, err := token.Describe(found.Record, l.Now)
			l.Tokens = append(l.Tokens, tokenRow{found.Key, status, err != nil})
		}
		return len(l.Tokens) < pageRecords
	})
	if next != "" {
		l.Next, l.Partly = "tokens?"+url.Values{"after": {next}}.Encode(), len(l.Tokens) < pageRecords
	}
	return answer{page: "tokens", title: "Tokens", body: l}, err
}
