package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/records"
)

func newInfoCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Use:     "info",
		GroupID: app.GroupInspect,
		Short:   "Describe the file",
		Long: `Describes the store's file and names the process that holds it. If a locked
file cannot be read, prints only file metadata and the holder, and exits with 6.`,
		Example: "  idemctl info",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return info(cmd.Context(), a) },
	}
}

// fileJSON is the file in JSON, with its mode in octal.
type fileJSON struct {
	records.FileJSON
	Mode string `json:"mode"`
}

// lockedJSON describes a file that is held and cannot be read. What cannot be seen from outside is null.
func lockedJSON(f *fileJSON) map[string]any {
	return map[string]any{
		"path": f.Path, "held": true, "holder": f.Holder, "file_bytes": f.FileBytes, "mode": f.Mode, "warnings": []string{},
		"id": nil, "format": nil, "created_at": nil, "used_bytes": nil, "record_bytes": nil, "records": nil, "version": nil,
		"store_time": nil, "ahead_ns": nil, "grace_until": nil,
	}
}

func info(ctx context.Context, a *app.App) error {
	pr, err := a.NewPrinter("info")
	if err != nil {
		return err
	}
	found, holder, err := inspectFile(ctx, a)
	var locked *idem.LockedError
	if err != nil && !errors.As(err, &locked) {
		return err
	}
	heldBy := ""
	if holder != nil && holder.PID != 0 {
		heldBy = fmt.Sprintf("pid %d (%s)", holder.PID, cmp.Or(holder.Command, "-"))
	} else if holder != nil || locked != nil {
		heldBy = "another process"
	}
	if !pr.IsJSON() {
		for i, warning := range found.Warnings {
			found.Warnings[i] = a.WithStore(warning)
		}
		return errors.Join(records.FileBlock(&found, heldBy).Render(a.Out, pr.Term), err)
	}
	j := fileJSON{records.NewFileJSON(found, holder), fmt.Sprintf("%04o", found.Mode)}
	if locked != nil {
		return errors.Join(pr.WriteJSON(a.Out, lockedJSON(&j)), err)
	}
	return pr.WriteJSON(a.Out, j)
}

// inspectFile describes the file, and who has it open. If nobody answers the error is an *idem.LockedError, and the description
// what can be seen from outside.
func inspectFile(ctx context.Context, a *app.App) (found idem.BoltInfo, holder *admin.Process, err error) {
	err = a.Use(ctx, app.Read, func(s app.Store) (err error) {
		holder = records.Holder(s)
		found, err = s.Info(ctx)
		return err
	})
	var locked *idem.LockedError
	if errors.As(err, &locked) {
		found.Path = locked.Path
		if path, err := filepath.Abs(locked.Path); err == nil {
			found.Path = path
		}
		if locked.PID != 0 {
			holder = &admin.Process{PID: locked.PID, Command: locked.Command}
		}
		if stat, err := os.Lstat(locked.Path); err == nil {
			found.FileBytes, found.Mode = stat.Size(), stat.Mode().Perm()
		}
	}
	return found, holder, err
}
