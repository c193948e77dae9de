package repair

import (
	"context"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
)

// rejectUnlessEmpty keeps a snapshot from replacing a store with another secret. An empty one may
// go, because a service creates that when it starts after a loss.
func rejectUnlessEmpty(ctx context.Context, a *app.App, path string) error {
	config := a.BoltConfig()
	config.ReadOnly = true
	s, err := idem.OpenBoltStore(ctx, path, config)
	if err != nil {
		return err
	}
	defer func() { _ = s.Close() }() // it has only read
	if isEmpty(ctx, s) || ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return app.Fail(app.ExitUsage,
		"--db with the path of the snapshot's store; or, if this store's finished work may run again, move the file and any journal away first",
		"%s is another store: it has data, and a different secret from the snapshot: nothing was changed", path)
}

// isEmpty reports whether a store is known to have no records, buckets or lost keys.
func isEmpty(ctx context.Context, s *idem.BoltStore) bool {
	info, err := s.Info(ctx)
	if err != nil || info.Records > 0 || info.Loss != "" {
		return false
	}
	has, err := idem.Internal.Engine(s).Inventory(ctx)
	return err == nil && len(has.Buckets) == 0
}
