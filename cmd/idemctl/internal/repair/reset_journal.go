package repair

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/internal/human"
)

type resetJournalCommand struct {
	*app.App
	yes bool
}

// mayRunAgain names no date, because the times of the file can be later than every lost key.
const mayRunAgain = "Any key written since the store was last closed cleanly may run again."

func newResetJournalCommand(a *app.App) *cobra.Command {
	c := &resetJournalCommand{App: a}
	cmd := &cobra.Command{
		Use:     "reset-journal",
		GroupID: app.GroupMaintain,
		Short:   "Recover a store whose journal is lost",
		Long: `Abandons a lost journal. A killed service leaves its newest records in the
journal (write-ahead log), <name>.journal, and the store cannot be opened
without it. Restore it if you can: use this command only if it is lost for good.
Any key written since the store was last closed cleanly may be forgotten, and
then runs again if retried. Others revert to an earlier state, so a completed
key may become interrupted. The affected keys cannot be identified, so the
command prompts first.

A store whose journal is not missing is left unchanged.`,
		Example: "  idemctl reset-journal",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.run(cmd.Context()) },
	}
	cmd.Flags().BoolVarP(&c.yes, "yes", "y", false, "do not prompt for confirmation")
	return cmd
}

func (c *resetJournalCommand) run(ctx context.Context) error {
	if _, err := c.NewPrinter("reset-journal"); err != nil {
		return err
	}
	if !c.yes && !c.MayAsk() {
		return app.Fail(app.ExitUsage, "--yes", "reset-journal discards records and requires confirmation")
	}
	err := c.Use(ctx, app.Read|app.Exclusive, func(app.Store) error {
		c.Note("No journal is missing: nothing was changed.")
		return nil
	})
	if !errors.Is(err, idem.ErrJournal) {
		return err
	}
	left, err := c.giveUp(ctx, true) // asks nobody in vain if a journal of another file is in the way
	if err != nil {
		return err
	}
	if !c.yes {
		fmt.Fprintf(c.Err, "The journal is lost. The file has %s without it.\n", human.Plural(left, "record"))
		agreed, err := render.Confirm(ctx, c.In, c.Err, mayRunAgain+" Abandon the journal?")
		if err := app.Agreement(ctx, agreed, err, "nothing was changed"); err != nil {
			return err
		}
	}
	if left, err = c.giveUp(ctx, false); err != nil {
		return err
	}
	c.Note("Abandoned the journal; the store has %s. %s", human.Plural(left, "record"), mayRunAgain)
	return nil
}

// giveUp opens the store without its journal and returns how many records it has then. Unless
// that was readOnly, the store misses no journal any more.
func (c *resetJournalCommand) giveUp(ctx context.Context, readOnly bool) (records int, err error) {
	store, err := c.Open(ctx, app.Write|app.Exclusive, func(config *idem.BoltConfig) { config.GiveUpJournal, config.ReadOnly = true, readOnly })
	if err != nil {
		return 0, err
	}
	err = store.Use(ctx, func(s app.Store) error {
		info, err := s.Info(ctx)
		records = int(info.Records)
		return err
	})
	return records, err
}
