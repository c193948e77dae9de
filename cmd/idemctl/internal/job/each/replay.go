package each

import (
	"context"
	"errors"
	"fmt"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/job"
	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/result"
	"github.com/idembolt/idem/internal/schedule"
)

// replays reports whether the batch prints the stored output of items that do not run.
func (f *eachFlags) replays() bool { return f.replayOutput && !f.dryRun }

// replay prints the stored output of an item that was skipped, or whose failure is recorded as permanent.
func (o *itemOutput) replay(ctx context.Context, status schedule.Status) {
	b, key := o.batch, o.batch.key(o.item)
	rec, err := b.store.Get(ctx, key)
	switch {
	case status == schedule.Failed && (err != nil || !job.Failed(&rec) || len(rec.Value) == 0):
		return // it failed without output
	case errors.Is(err, idem.ErrNotFound), err == nil && status == schedule.Skipped && rec.State != idem.Completed:
		err = incompleteError{errors.New("its record has just changed")}
	case err == nil:
		err = o.printStored(ctx, &rec)
	}
	if errors.As(err, new(incompleteError)) || errors.Is(err, result.ErrOutputIncomplete) || errors.Is(err, idem.ErrCorrupt) {
		b.report.incomplete(key, err)
	} else if err != nil {
		b.stop(fmt.Errorf("read the output of %s: %w", key, err))
	}
}

// incompleteError is why the store lacks output of an item.
type incompleteError struct{ error }

// printStored reads all output before it prints any, so that a slow reader does not keep the store in use.
func (o *itemOutput) printStored(ctx context.Context, rec *idem.Record) error {
	b := o.batch
	res, err := storedResult(rec)
	if err != nil {
		return incompleteError{err}
	}
	if err := b.flags.RenewOutput(ctx, b.store, rec); err != nil && ctx.Err() == nil {
		b.report.warn(err.Error())
	}
	c := o.beginCapture()
	to := runner.NewPrinter(&c.stdout, &c.stderr)
	err = res.ReadOutput(ctx, b.store, rec.Key, to.Print)
	o.endCapture()
	b.checkWritten(to.Err())
	if res.Merged && res.OutputBytes() > 0 && !b.merge && !b.report.json {
		b.warnMerged.Do(func() {
			b.report.print(func(a *app.App) {
				a.Warn("%s wrote both streams to one terminal or file, as with 2>&1; such items replay both on standard output", render.Printable(rec.Key.String()))
			})
		})
	}
	switch {
	case err != nil:
		return err
	case res.Cut:
		return incompleteError{fmt.Errorf("%w: omit --replay-output, or purge the key to run the item again", runner.ErrCut)}
	case res.Missing() > 0:
		return incompleteError{fmt.Errorf("%s were not stored", res.DescribeMissing())}
	case res.Duration == 0 && res.OutputBytes() == 0:
		return incompleteError{errors.New("it was resolved, marked as done or imported without output")}
	}
	return nil
}

// storedResult returns the result in a finished record.
func storedResult(rec *idem.Record) (runner.Result, error) {
	switch {
	case rec.Imported():
		return job.ImportedResult(rec), nil
	case rec.ValueOmitted > 0:
		return runner.Result{}, idem.ErrValueNotKept
	case len(rec.Value) == 0:
		return runner.Result{}, nil
	}
	return idem.DecodeValue[runner.Result](*rec)
}
