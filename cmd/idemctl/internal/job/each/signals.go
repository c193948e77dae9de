package each

import (
	"context"
	"sync"

	"github.com/idembolt/idem/cmd/idemctl/internal/job/runner"
	"github.com/idembolt/idem/internal/core/retry"
)

// explainSignal prints what the batch does after the first signal, until the returned function is called.
func (b *batch) explainSignal(signals *runner.Signals) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var done sync.WaitGroup
	done.Go(func() {
		select {
		case <-signals.Context().Done():
		case <-ctx.Done():
		}
		if retry.Sleep(ctx, runner.Echo) && !b.flags.marks() {
			b.report.note("waiting for the running items to finish; press Ctrl-C again to stop them")
		}
	})
	return func() {
		cancel()
		done.Wait()
	}
}
