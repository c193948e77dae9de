package job

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/platform/flush"
)

// SyncFlags specify which file systems are flushed before a success is recorded.
type SyncFlags struct {
	// Sync has the directories that replace the working directory.
	Sync []string

	noSync bool
}

func (f *SyncFlags) registerSync(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringArrayVar(&f.Sync, "sync", nil,
		"flush the file system of `DIR` before recording any success (Linux); may be repeated "+
			"(default: that of the working directory, if the command wrote to a disk)")
	flags.BoolVar(&f.noSync, "no-sync", false,
		"record a success without a flush, so that a power cut can lose the command's files")
}

func (f *SyncFlags) validateSync() error {
	switch {
	case len(f.Sync) == 0:
		return nil
	case f.noSync:
		return app.Usage("--sync cannot be combined with --no-sync: remove one of them")
	case !flush.Supported:
		return app.Usage("--sync requires Linux: remove it, and let the command flush its own files")
	case slices.Contains(f.Sync, "") || slices.Contains(f.Sync, "--"):
		return app.Usage("--sync needs a directory: name one, or check for an unset shell variable")
	}
	return nil
}

// FlushGroup returns the group that the flags select. It must be closed.
func (f *SyncFlags) FlushGroup() *flush.Group {
	if len(f.Sync) > 0 || f.noSync {
		return flush.NewGroup(f.Sync)
	}
	return flush.NewDefault()
}
