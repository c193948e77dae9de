package app

import (
	"context"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/human"
)

// Compact compacts a store, and shows its progress.
func (a *App) Compact(ctx context.Context, s Store) (idem.Compacted, error) {
	shown := NewProgress(a, "compacted", 0, human.Bytes)
	defer shown.End()
	return s.Compact(ctx, func(done, all int64) {
		shown.Total = all
		shown.Step(done)
	})
}
