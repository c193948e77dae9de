package runonce

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/cmd/idemctl/internal/runner"
)

// outputFlags specify how the output of the items is printed.
type outputFlags struct{}

func (f *eachFlags) registerOutput(cmd *cobra.Command) {
	cmd.Flags().Var(app.NewSizeFlag(&f.maxOutput, defaultMaxOutput), "max-output", "maximum output to store per item, up to 1GiB")
}

// itemOutput receives what the attempts of one item print.
type itemOutput struct {
	batch *batch
	held  *heldOutput
}

// begin returns the streams of the next attempt, and whether both have one destination.
func (o *itemOutput) begin() (stdout, stderr io.Writer, merge bool) {
	o.held = &heldOutput{}
	return heldStream{o.held, runner.Stdout}, heldStream{o.held, runner.Stderr}, o.batch.merge
}

// end follows an attempt that started its command.
func (o *itemOutput) end(it item, res *runner.Result) {
	b := o.batch
	b.report.print(func(a *app.App) {
		b.checkWritten(cmp.Or(o.held.release(a.Out, a.Err), res.Unwritten))
		if res.NotKept > 0 {
			a.Note("idemctl: %s: the last %s of the output were not stored", render.Printable(b.key(it).String()), render.Bytes(res.NotKept))
		}
	})
}

// preview prints the command of an item.
func (b *batch) preview(it item) {
	argv := b.list.command.expand(it, 1)
	for i, arg := range argv {
		argv[i] = render.ShellQuote(arg)
	}
	b.report.print(func(a *app.App) {
		_, err := fmt.Fprintln(a.Out, strings.Join(argv, " "))
		b.checkWritten(err)
	})
}

// checkWritten stops the batch after output was lost.
func (b *batch) checkWritten(err error) {
	switch {
	case b.flags.dryRun && runner.IsBrokenPipe(err):
		b.stop(app.Silent(app.ExitOK))
	case err != nil:
		b.stop(app.Fail(app.ExitRunUnwritten, "", "output could not be written: %w", err))
	}
}

// heldOutput holds back all that an item prints, including what exceeds --max-output, so that it can be printed in one piece.
type heldOutput struct {
	mu   sync.Mutex
	size int64
	head []runner.Chunk
	rest *runner.Spool
}

// heldStream is one stream of a heldOutput.
type heldStream struct {
	*heldOutput
	stream runner.Stream
}

// Write implements io.Writer.
func (h heldStream) Write(data []byte) (n int, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.size += int64(len(data)); h.size <= runner.MaxChunks {
		h.head = append(h.head, runner.Chunk{Stream: h.stream, Data: bytes.Clone(data)})
		return len(data), nil
	}
	if h.rest == nil {
		if h.rest, err = runner.NewSpool(); err != nil {
			return 0, err
		}
	}
	return len(data), h.rest.Add(h.stream, data)
}

// release prints the output and frees it.
func (h *heldOutput) release(stdout, stderr io.Writer) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	to := runner.NewPrinter(stdout, stderr)
	to.Print(h.head...)
	if h.rest == nil {
		return to.Err()
	}
	defer h.rest.Close()
	from, err := h.rest.Reader()
	if err == nil {
		_, err = io.Copy(to, from)
	}
	return cmp.Or(err, to.Err())
}
