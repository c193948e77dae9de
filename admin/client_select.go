package admin

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/selector"
)

// selectedPage returns a page with at least the records that m selects. Only a service of an early
// release sends others too.
func (c *Client) selectedPage(ctx context.Context, q idem.Query, m *selector.Matcher, limit int) (Part, error) {
	form, early := m.Form(), m.EarlyForm()
	everyReleaseKnows := len(m.States) <= 1 && maps.EqualFunc(form, early, slices.Equal)
	if everyReleaseKnows || c.knowsEveryCondition(ctx) {
		return c.page(ctx, q, form, limit)
	}
	part, err := c.page(ctx, q, early, limit)
	if len(m.States) > 1 && len(part.Found) == 0 && slices.ContainsFunc(m.States, func(s string) bool { return part.Seen[s] > 0 }) {
		early.Del("state") // release 2 finds nothing for a list of states
		return c.page(ctx, q, early, limit)
	}
	return part, err
}

// knowsEveryCondition asks for one record of any scope and state. Release 2 finds none, release 5
// rejects the pattern, and those between them do not report what they ignore. After any other
// failure, or for an empty store, the early form is still correct.
func (c *Client) knowsEveryCondition(ctx context.Context) bool {
	if c.selectsFully.Load() {
		return true
	}
	var answer page
	probe := url.Values{"scope": {"*"}, "state": {strings.Join(selector.States(), ",")}, "limit": {"1"}}
	err := c.call(ctx, http.MethodGet, "v1/records", probe, nil, &answer)
	if err != nil || len(answer.Records) == 0 || answer.Ignored == nil {
		return false
	}
	c.selectsFully.Store(true)
	return true
}
