package runonce

import (
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
)

// flagVariant is where the flags that run and each share differ between the two.
type flagVariant struct {
	retention      time.Duration
	retentionUsage string
	changed        string   // completes "WHAT to do" in the usage of --on-change
	onChange       []string // its values besides fail, the default
}

// registerShared adds the flags that run and each share.
func (f *runFlags) registerShared(cmd *cobra.Command, v flagVariant) {
	flags := cmd.Flags()
	flags.Var(app.NewDurationFlag(&f.timeout, 0), "timeout", "send the command SIGTERM after this time, then SIGKILL 5s later")
	app.AddChoice(cmd, "on-failure", &f.onFailure, retryFailure, "`WHAT` later calls do about a failed command: retry, or replay the failure", retryFailure, replayFailure)
	app.AddChoice(cmd, "on-interrupted", &f.onInterrupted, failInterrupted, "`WHAT` to do about an interrupted run: fail, or rerun if running twice does no harm",
		failInterrupted, rerunInterrupted)
	f.outcomes.register(cmd)
	flags.StringArrayVar(&f.inputs, "input", nil, "a `FILE` or directory whose content must be the same in later calls; may be repeated")
	changes := append([]string{failChange}, v.onChange...)
	last := len(changes) - 1
	app.AddChoice(cmd, "on-change", &f.onChange, failChange, "`WHAT` to do "+v.changed+": "+strings.Join(changes[:last], ", ")+" or "+changes[last], changes...)
	flags.Var(app.NewDurationFlag(&f.retention, v.retention), "retention", v.retentionUsage)
	flags.Var(app.NewSizeFlag(&f.maxOutput, defaultMaxOutput), "max-output", "maximum output to store per command, up to 1GiB")
	flags.Var(app.NewDurationFlag(&f.lease, idem.Orders.Lease), "lease",
		"lease duration, used when the owner's process cannot be checked; on a server, the default is at least twice session_timeout")
}
