package admin

import (
	"context"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/selector"
)

// Search is not for applications, which use GET /v1/records: its types are internal. It has the
// service search for idemctl and package ui, so that only what it has found is sent. Limit is at
// most 1000.
func (c *Client) Search(ctx context.Context, q idem.Query, m *selector.Matcher, limit int) (selector.Part, error) {
	part, err := c.page(ctx, m.Narrow(q), m.Form(), limit)
	// Form omits the conditions that it cannot express, so the client applies them all.
	sent := part.Found
	part.Found = sent[:0]
	for i := 0; i < len(sent) && err == nil; i++ {
		_, err = part.Add(ctx, c, q, m, &sent[i])
	}
	return part, err
}
