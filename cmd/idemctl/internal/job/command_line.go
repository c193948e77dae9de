package job

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
)

// CheckCommandLine rejects a call of run or each that would do work which its user does not expect.
// argv is the job's command.
func CheckCommandLine(a *app.App, cmd *cobra.Command, argv []string) error {
	for i, arg := range argv {
		// A nested call checks its own arguments. each goes on, because run would ignore --dry-run.
		if cmd.Name() == "run" && startsIdemctl(argv, i) {
			break
		}
		if flag := misplacedFlag(cmd, arg); flag != "" {
			return app.Fail(app.ExitUsage,
				flag+" before the command and its --, or "+flag+"=false there if the argument is the command's own",
				"%s is part of the command, so %s would run it as usual; nothing ran",
				render.Printable(arg), cmd.Name())
		}
	}
	return CheckStoreVariables(a)
}

// startsIdemctl reports whether argv[i] begins a call of idemctl, also after a wrapper like sudo.
func startsIdemctl(argv []string, i int) bool {
	name := strings.TrimSuffix(filepath.Base(argv[i]), ".exe")
	if name != "idemctl" && name != "idemctl-cluster" {
		return false
	}
	return i == 0 || slices.Contains(argv[i:], "each") || slices.Contains(argv[i:], "run")
}

// misplacedFlag returns the flag that arg would turn on if that makes cmd run nothing, and the user
// has not passed it to cmd. Otherwise it returns "".
func misplacedFlag(cmd *cobra.Command, arg string) string {
	name, value, hasValue := strings.Cut(arg, "=")
	if !slices.Contains([]string{"--mark-done", "--mark-pending", "--dry-run"}, name) {
		return ""
	}
	if on, err := strconv.ParseBool(value); hasValue && (err != nil || !on) {
		return ""
	}
	if flag := cmd.Flags().Lookup(strings.TrimPrefix(name, "--")); flag == nil || flag.Changed {
		return ""
	}
	return name
}

// CheckStoreVariables keeps IDEM_DB=$UNSET from selecting the user's default store.
func CheckStoreVariables(a *app.App) error {
	for _, name := range []string{"IDEM_DB", "IDEM_ADDR"} {
		if value, set := os.LookupEnv(name); !set || value != "" {
			continue
		}
		path, named, err := a.DBPath()
		if err != nil || named {
			return err
		}
		return app.Usage("%s is set but empty: name a store, or unset it to use the default store %s", name, path)
	}
	return nil
}
