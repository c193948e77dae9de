package ui

import (
	"errors"
	"net/http"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/chart"
	"github.com/idembolt/idem/internal/inspect/summary"
	"github.com/idembolt/idem/internal/stores/capability"
)

// calls are what became of calls in the last 24 hours, or with ?days=14 in as many days.
type calls struct {
	Days   bool
	Charts []*chart.Chart // nil if there were none
	Scopes *chart.Ranking
}

// scopesShown is how many scopes the overview names.
const scopesShown = 15

func (h *Handler) calls(r *http.Request, now time.Time) (*calls, error) {
	s, ok := capability.As[capability.Historian](h.guard.Store())
	if !ok {
		return nil, nil
	}
	history, err := s.History(r.Context())
	if errors.Is(err, errors.ErrUnsupported) { // the store of a service, which keeps none
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	offset := h.offset(r.Context())
	history, now = offset.History(history), offset.Hours().Wall(now)
	c, span := &calls{Days: r.URL.Query().Get("days") == "14"}, summary.LastDay(now)
	if c.Days {
		span = summary.LastFortnight(now)
	}
	all := summary.AllCalls(history, span)
	if all.Sum.Calls() == 0 {
		return c, nil
	}
	scopes := summary.CallsByScope(history, span, scopesShown)
	c.Charts, c.Scopes = all.Charts(), summary.ScopeRanking(scopes)
	for i := range c.Scopes.Rows {
		if scope := scopes[i].Name; scope != idem.OtherScopes {
			c.Scopes.Rows[i].Link = filter{}.With("prefix", scope+"/")
		}
	}
	return c, nil
}
