package each

import (
	"io"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/schedule"
)

// markFlags make a call change the records of its items instead of running them.
type markFlags struct{ markDone, markPending bool }

func (f *markFlags) marks() bool { return f.markDone || f.markPending }

func (f *eachFlags) registerMark(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.BoolVar(&f.markDone, "mark-done", false, "run nothing, and record the listed items as completed")
	flags.BoolVar(&f.markPending, "mark-pending", false, "run nothing, and make the next call run the listed items again")
}

// markedAs describes the marked items in a summary.
func (f *eachFlags) markedAs() string {
	if f.markPending {
		return f.tense("marked", "would be marked") + " as pending"
	}
	return f.tense("marked", "would be marked") + " as done"
}

// validateMark rejects the calls that would mark other items than the user expects.
func (f *eachFlags) validateMark(stdin io.Reader) error {
	switch {
	case !f.marks():
	case f.markDone && f.markPending:
		return app.Usage("--mark-done cannot be combined with --mark-pending: remove one of them")
	case f.limit != schedule.NoLimit:
		return app.Usage("--limit does not apply, because every listed item is marked: remove it, and list only the items to mark")
	case f.ignores(stdin):
		return app.Usage("standard input would be ignored, and every item of --file marked: " +
			"remove --file to mark the items of standard input, or add </dev/null")
	}
	return nil
}

// ignores reports whether stdin is a pipe or a redirected file that is none of the lists.
func (f *listFlags) ignores(stdin io.Reader) bool {
	file, ok := stdin.(*os.File)
	if !ok || len(f.files) == 0 {
		return false
	}
	in, err := file.Stat()
	if err != nil || !in.Mode().IsRegular() && in.Mode()&(os.ModeNamedPipe|os.ModeSocket) == 0 {
		return false
	}
	return !slices.ContainsFunc(f.files, func(name string) bool {
		listed, err := os.Stat(name)
		return name == "-" || err == nil && os.SameFile(in, listed)
	})
}
