package main

import (
	"context"
	"os"
	"path"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/batch"
)

func init() {
	works["groups"] = tool.groups
	works["report"] = tool.report
	works["read"] = tool.read
	works["write"] = func(t tool, ctx context.Context) (batch.Summary, error) {
		return batch.Run(ctx, t.guard, scope, t.names, idem.IDFor, write, t.workers)
	}
	works["write-nosync"] = func(t tool, ctx context.Context) (batch.Summary, error) {
		return batch.Run(ctx, t.guard, scope, t.names, idem.IDFor, write, t.workers, batch.NoSync())
	}
}

func (t tool) groups(ctx context.Context) (batch.Summary, error) {
	uploadAll := func(ctx context.Context, names []string) ([]batch.Result[string], error) {
		results := make([]batch.Result[string], len(names))
		for i, name := range names {
			results[i].Value, results[i].Err = upload(ctx, name)
		}
		return results, nil
	}
	return batch.RunGroups(ctx, t.guard, scope, t.names, idem.IDFor, 100, uploadAll, t.workers)
}

func (t tool) report(ctx context.Context) (batch.Summary, error) {
	return batch.Run(ctx, t.guard, scope, t.names, idem.IDFor, upload, t.workers,
		batch.OnItem(func(item batch.Item[string, string]) error {
			_, err := item.Result(ctx)
			return err
		}))
}

// read counts each result as a skipped item.
func (t tool) read(ctx context.Context) (summary batch.Summary, _ error) {
	for item, err := range batch.Items[string](ctx, t.guard, scope) {
		if err != nil {
			return summary, err
		}
		if _, err := item.Result(); err != nil {
			return summary, err
		}
		summary.Skipped++
	}
	return summary, nil
}

func write(_ context.Context, name string) (string, error) {
	file := path.Base(name)
	return file, os.WriteFile(file, make([]byte, 1000), 0o600)
}
