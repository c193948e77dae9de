package maintain

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/inspect/kinds"
)

// promptKeys is how many keys are listed before the prompt.
const promptKeys = 20

// previewed is a record in the version that the operator agreed to resolve.
type previewed struct {
	key     idem.Key
	version uint64
}

func (c *resolveCommand) validateFilter() error {
	for _, state := range c.filter.States {
		if state != idem.Interrupted.String() && state != admin.StateRetryable {
			return app.Usage("--state %q: conditions select only interrupted and retryable keys", state)
		}
	}
	switch {
	case c.valueFile != "" || c.status != 0 || len(c.headers) > 0:
		return app.Usage("--value-file, --status and --header describe one result: give its key instead of conditions")
	case !c.dryRun && !c.yes && !c.MayAsk():
		return app.Fail(app.ExitUsage, "--yes, or --dry-run to list the keys", "resolving keys by condition requires confirmation")
	}
	return c.filter.Validate()
}

// resolveMatching previews the keys that match the filter, then resolves those that have not changed.
func (c *resolveCommand) resolveMatching(ctx context.Context) error {
	if err := c.validateFilter(); err != nil {
		return err
	}
	plan, err := c.preview(ctx)
	switch {
	case err != nil:
		return err
	case len(plan) == 0:
		c.Note("No keys to resolve.")
		return nil
	case c.dryRun:
		return c.showPlan(plan)
	case !c.yes:
		if err := listKeys(c.Err, plan[:min(len(plan), promptKeys)]); err != nil {
			return err
		}
		if len(plan) > promptKeys {
			_, _ = fmt.Fprintf(c.Err, "and %d more; --dry-run lists all\n", len(plan)-promptKeys)
		}
		agreed, err := render.Confirm(ctx, c.In, c.Err, c.describe(plan)+" Resolve?")
		if err := app.Agreement(ctx, agreed, err, "nothing was resolved"); err != nil {
			return err
		}
	}
	return c.apply(ctx, plan)
}

func (c *resolveCommand) preview(ctx context.Context) (plan []previewed, err error) {
	r, err := records.NewLockedReader(ctx, c.App)
	if err != nil {
		return nil, err
	}
	filter, now := c.filter, r.Now()
	if len(filter.States) == 0 {
		filter.States = []string{idem.Interrupted.String()}
	}
	r.Only = filter.Only()
	for e, err := range r.Entries(ctx, filter.Query(), func(e *records.Entry) bool {
		return filter.Selects(e, now) && e.LeftOpen() && (kinds.IsKey(e.Kind) || slices.Contains(filter.Kinds, e.Kind))
	}) {
		if err != nil {
			return nil, err
		}
		plan = append(plan, previewed{e.Key, e.Version})
	}
	r.WarnKinds(filter.Kinds)
	r.WarnSparing(&filter)
	return plan, nil
}

func (c *resolveCommand) showPlan(plan []previewed) error {
	err := listKeys(c.Out, plan)
	c.Note("%s", c.describe(plan))
	return err
}

func listKeys(w io.Writer, plan []previewed) error {
	for _, p := range plan {
		if _, err := fmt.Fprintln(w, render.Printable(p.key.String())); err != nil {
			return err
		}
	}
	return nil
}

func (c *resolveCommand) describe(plan []previewed) string {
	effect := "recorded as failed: the work will not run again."
	switch {
	case c.retry:
		effect = "released: the next call runs the work again."
	case c.completed:
		effect = "recorded as completed: the work will not run again."
	}
	return app.Plural(len(plan), "key") + " would be " + effect
}

func (c *resolveCommand) apply(ctx context.Context, plan []previewed) error {
	resolved, rest := 0, plan
	err := c.Turns(ctx, func(s app.Store) (more bool, err error) {
		some := rest[:min(len(rest), writesAtOnce)]
		rest = rest[len(some):]
		results, err := atOnce(ctx, some, func(p previewed) (bool, error) {
			err := c.resolvePreviewed(ctx, s, p)
			if errors.Is(err, idem.ErrConflict) || errors.Is(err, idem.ErrNotFound) {
				return false, nil
			}
			return err == nil, err
		})
		for _, ok := range results {
			if ok {
				resolved++
			}
		}
		return len(rest) > 0, err
	})
	if err != nil {
		return stoppedAfter(ctx, err, fmt.Sprintf("stopped after %d of %d", resolved, len(plan)))
	}
	c.Note("Resolved %s.", app.Plural(resolved, "key"))
	if changed := len(plan) - resolved; changed > 0 {
		return app.Fail(app.ExitPartial, "", "%s changed after the preview and skipped", app.WereAre(int64(changed), "key"))
	}
	return nil
}

func (c *resolveCommand) resolvePreviewed(ctx context.Context, s app.Store, p previewed) error {
	rec, err := s.Get(ctx, p.key)
	if err != nil {
		return err
	}
	if rec.Version != p.version || idem.Running(s, rec) {
		return idem.ErrConflict
	}
	v, err := c.verdict(ctx, s, &rec, nil)
	if err == nil {
		_, err = c.record(ctx, s, &rec, v)
	}
	return err
}
