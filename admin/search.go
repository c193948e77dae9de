package admin

import (
	"context"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/inspect/selector"
	"github.com/idembolt/idem/internal/inspect/shown"
	"github.com/idembolt/idem/internal/inspect/summary"
)

// searcher searches and counts the records of a store.
type searcher interface {
	// Search looks for up to limit records, at most 1000, as selector.Search does.
	Search(ctx context.Context, q idem.Query, m *selector.Matcher, limit int) (selector.Part, error)
	// Summarize adds the next records to sum. Call it until sum.Done.
	Summarize(ctx context.Context, sum *summary.Summary) error
}

// Searcher returns the searcher of a store. A service does that work itself, and sends only the result.
func (door) Searcher(s idem.Store) searcher {
	switch s := s.(type) {
	case searcher:
		return s
	case interface{ view() serviceView }:
		return s.view()
	}
	return ownStore{shown.NewJudge(s)}
}

// ownStore is the searcher that reads the records in this process.
type ownStore struct{ judge shown.Judge }

// Search implements searcher.
func (s ownStore) Search(ctx context.Context, q idem.Query, m *selector.Matcher, limit int) (selector.Part, error) {
	return selector.Search(ctx, s.judge, q, m, limit)
}

// Summarize implements searcher.
func (s ownStore) Summarize(ctx context.Context, sum *summary.Summary) error {
	return sum.Read(ctx, s.judge)
}

// Search implements searcher.
func (s serviceView) Search(ctx context.Context, q idem.Query, m *selector.Matcher, limit int) (selector.Part, error) {
	part, err := s.client.page(ctx, m.Narrow(q), m.Form(), limit)
	// Form omits the conditions that it cannot express, so the client applies them all.
	sent := part.Found
	part.Found = sent[:0]
	for i := 0; i < len(sent) && err == nil; i++ {
		_, err = part.Add(ctx, s.client, q, m, &sent[i])
	}
	return part, err
}
