package report

import (
	"bytes"
	"context"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
)

func newMetricsCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Use:     "metrics",
		GroupID: app.GroupInspect,
		Short:   "Print metrics for Prometheus",
		Long: `Prints metrics in the Prometheus text format. Without a running service it
prints sizes and open attempts, but no call counters. The number of series does
not depend on keys or scopes.

docs/prometheus has alert rules and a dashboard for them.`,
		Example: `  idemctl metrics
  idemctl metrics >/var/lib/node_exporter/idem.prom.new && mv /var/lib/node_exporter/idem.prom.new /var/lib/node_exporter/idem.prom`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return metrics(cmd.Context(), a) },
	}
}

func metrics(ctx context.Context, a *app.App) error {
	if _, err := a.NewPrinter("metrics"); err != nil {
		return err
	}
	store, err := a.Open(ctx, app.Read)
	if err != nil {
		return err
	}
	if service, err := store.Service(ctx); err != nil {
		return err
	} else if service != nil {
		return serviceMetrics(ctx, a, service)
	}
	found, err := collect(ctx, a, &subject{}, 1)
	if err != nil {
		return err
	}
	running := int(found.Running())
	m := admin.Metrics{Info: &found.info, InProgress: &running, Interrupted: (*admin.Interrupted)(&found.Attempts), Outboxes: found.outboxes}
	if a.OnServer() {
		m.Info = nil // there is no file to measure
	}
	return m.Write(a.Out)
}

// serviceMetrics passes on what the service says, which may be of another version.
func serviceMetrics(ctx context.Context, a *app.App, service *admin.Client) error {
	var text bytes.Buffer
	if err := service.Metrics(ctx, &text); err != nil {
		return err
	}
	var clean strings.Builder
	for line := range strings.Lines(text.String()) {
		clean.WriteString(render.Escape(strings.TrimSuffix(line, "\n")) + "\n")
	}
	_, err := io.WriteString(a.Out, clean.String())
	return err
}
