package admin

import (
	"context"
	"errors"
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
// failure, or for an empty store, the early form is still correct, and the next call asks again.
func (c *Client) knowsEveryCondition(ctx context.Context) bool {
	if known := c.selectsFully.Load(); known != nil {
		return *known
	}
	var answer page
	var refusal *Error
	probe := url.Values{"scope": {"*"}, "state": {strings.Join(selector.States(), ",")}, "limit": {"1"}}
	err := c.call(ctx, http.MethodGet, "v1/records", probe, nil, &answer)
	early := err == nil && answer.Ignored == nil || errors.As(err, &refusal) && refusal.Code == "invalid_parameter"
	knows := !early && err == nil && len(answer.Records) > 0
	if early || knows {
		c.selectsFully.Store(&knows)
	}
	return knows
}
