package records

import (
	"context"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/inspect/summary"
)

// Search looks for records as selector.Search does. A service searches by itself.
func Search(ctx context.Context, s app.Store, q idem.Query, m *selector.Matcher, limit int) (selector.Part, error) {
	if service, ok := s.(*admin.Client); ok {
		return service.Search(ctx, q, m, limit)
	}
	return selector.Search(ctx, shown.NewJudge(s), q, m, limit)
}

// Summarize adds the next records of a store to sum. A service counts by itself.
func Summarize(ctx context.Context, s app.Store, sum *summary.Summary) error {
	if service, ok := s.(*admin.Client); ok {
		return service.Summarize(ctx, sum)
	}
	return sum.Read(ctx, shown.NewJudge(s))
}
