// Package probe is idemctl probe: it finds out whether a service is idempotent.
package probe

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
	"github.com/idembolt/idem/idemtest/probe"
	"github.com/idembolt/idem/internal/human"
)

// Commands returns the commands of the package.
func Commands(a *app.App) []*cobra.Command { return []*cobra.Command{newProbeCommand(a)} }

type probeCommand struct {
	*app.App
	config       probe.Config
	effects      string
	restart      string
	breaks       string
	mends        string
	otherData    string
	otherHeaders []string
	strict       bool
	dryRun       bool
	yes          bool
}

func newProbeCommand(a *app.App) *cobra.Command {
	c := &probeCommand{App: a}
	cmd := &cobra.Command{
		Use:     "probe [flags] curl URL [CURL OPTION]…",
		GroupID: app.GroupRun,
		Short:   "Test whether a service is idempotent",
		Long:    probeText,
		Example: `  idemctl probe curl http://127.0.0.1:3000/charges -H @key.txt --json '{"amount":5}'
  idemctl probe --effects 'wc -l < charges.log' --restart 'systemctl restart shop' --yes curl -d amount=5 127.0.0.1:3000/charges`,
		RunE: func(cmd *cobra.Command, args []string) error { return c.run(cmd.Context(), args) },
	}
	c.register(cmd)
	return cmd
}

func (c *probeCommand) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.SetInterspersed(false) // what follows the request's first argument is curl's
	text := func(name, usage string, value *string) { flags.Var(app.NewTextFlag(name, value), name, usage) }
	text("effects", "a `COMMAND` or URL that returns the number of side effects, as text or JSON", &c.effects)
	flags.Var(app.NewDurationFlag(&c.config.Settle, 0), "settle", "delay between a response and querying --effects, for asynchronous work")
	text("other-data", "another body that the service accepts, or @FILE", &c.otherData)
	flags.StringArrayVar(&c.otherHeaders, "other-header", nil, "`HEADER` with the credentials of another client, or @FILE; may be repeated")
	text("restart", "a `COMMAND` that restarts the service", &c.restart)
	text("break", "a `COMMAND` that makes the service fail, such as by stopping its database", &c.breaks)
	text("mend", "a `COMMAND` that undoes --break; it always runs", &c.mends)
	text("key-header", "the `HEADER` of the key (default Idempotency-Key)", &c.config.KeyHeader)
	flags.Var(app.NewCountFlag("connections", &c.config.Connections, 10), "connections", "number of concurrent duplicate requests, 2 to 100")
	flags.Var(app.NewDurationFlag(&c.config.Timeout, 10*time.Second), "timeout", "time limit for a response, and for a key to remain in progress")
	flags.StringSliceVar(&c.config.Ignore, "ignore", nil, "`NAMES` of headers and JSON fields that may differ between responses, a,b")
	flags.StringSliceVar(&c.config.Checks, "only", nil, "`NAMES` of the checks to run, a,b")
	flags.BoolVar(&c.strict, "strict", false, "also fail on inconclusive checks; without --effects, skip those that only it can decide")
	flags.BoolVarP(&c.dryRun, "dry-run", "n", false, "show what would be sent without sending it")
	flags.BoolVarP(&c.yes, "yes", "y", false, "do not prompt for confirmation")
	_ = cmd.RegisterFlagCompletionFunc("only", cobra.FixedCompletions(probe.Checks(), cobra.ShellCompDirectiveNoFileComp))
}

func (c *probeCommand) run(ctx context.Context, args []string) error {
	pr, err := c.NewPrinter("probe")
	if err != nil {
		return err
	}
	if err := c.configure(args); err != nil {
		return err
	}
	plan, err := c.config.Plan()
	if err != nil {
		return app.Fail(app.ExitUsage, "idemctl probe --help", "%w", err)
	}
	if c.dryRun {
		return c.printPlan(pr, plan)
	}
	if err := c.consent(ctx, plan); err != nil {
		return err
	}
	shown := app.NewProgress(c.App, "checked", int64(len(plan.Checks)), human.Count)
	made := int64(0)
	c.config.OnCheck = func(string) {
		shown.Step(made)
		made++
	}
	report, err := probe.Run(ctx, c.config)
	shown.Clear()
	if len(report.Checks) > 0 {
		err = errors.Join(err, c.printReport(pr, report))
	}
	if err == nil && !c.passes(report) {
		err = app.Silent(app.ExitProblems)
	}
	return err
}

// passes reports whether the exit code is 0.
func (c *probeCommand) passes(report *probe.Report) bool {
	worst := report.Worst()
	return worst < probe.Unclear || worst == probe.Unclear && !c.strict
}

// configure makes one configuration of the flags and the arguments of curl.
func (c *probeCommand) configure(args []string) error {
	if len(args) == 0 {
		return app.Fail(app.ExitUsage, "idemctl probe --help", "give a request, as for curl: idemctl probe curl URL -d amount=5")
	}
	line, err := parseCurl(args, c.In)
	if err != nil {
		return app.Fail(app.ExitUsage, "idemctl probe --help", "%w", err)
	}
	c.config.Request = line.request
	if c.config.Request.Header.Get("User-Agent") == "" {
		c.config.Request.Header.Set("User-Agent", "idemctl-probe")
	}
	if line.insecure {
		c.config.TLS = &tls.Config{InsecureSkipVerify: true} //nolint:gosec // it was asked for
	}
	c.config.SkipUncounted = c.strict
	if c.effects != "" {
		c.config.Effects = func(ctx context.Context) (int64, error) { return count(ctx, c.effects) }
	}
	if c.restart != "" {
		c.config.Restart = func(ctx context.Context) error { return act(ctx, "restart", c.restart) }
	}
	if (c.breaks == "") != (c.mends == "") {
		return app.Usage("--break and --mend must be used together")
	}
	if c.breaks != "" {
		c.config.Outage = func(ctx context.Context, down bool) error {
			if down {
				return act(ctx, "break", c.breaks)
			}
			return act(ctx, "mend", c.mends)
		}
	}
	return c.configureOther()
}

// configureOther reads what is sent in place of parts of the request.
func (c *probeCommand) configureOther() error {
	if c.otherData != "" {
		c.config.OtherBody = []byte(c.otherData)
		if name, file := strings.CutPrefix(c.otherData, "@"); file {
			var err error
			if c.config.OtherBody, err = readFile(name, c.In, maxBody); err != nil {
				return app.Usage("--other-data: %w", err)
			}
		}
	}
	for _, text := range c.otherHeaders {
		if c.config.OtherTenant == nil {
			c.config.OtherTenant = make(http.Header)
		}
		if err := addHeaders(c.config.OtherTenant, text, c.In); err != nil {
			return app.Usage("--other-header: %w", err)
		}
	}
	return nil
}

// consent says what will be sent, and gets the agreement of a person or of --yes.
func (c *probeCommand) consent(ctx context.Context, plan *probe.Plan) error {
	if !c.yes && !c.MayAsk() {
		return app.Fail(app.ExitUsage, "--yes, or --dry-run to see what it would send", "probe sends real requests and requires confirmation")
	}
	if c.yes {
		c.Note("%s", describe(plan))
		return nil
	}
	c.Warn("%s", describe(plan))
	agreed, err := render.Confirm(ctx, c.In, c.Err, "The requests have real side effects: use a test system. Send them?")
	return app.Agreement(ctx, agreed, err, "nothing was sent")
}
