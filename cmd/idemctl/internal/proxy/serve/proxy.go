// Package serve is idemctl proxy: it makes a service idempotent from the outside.
package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	stdlog "log"
	"log/slog"
	"net"
	"strings"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/proxy"
	"github.com/idembolt/idem/cmd/idemctl/internal/render"
)

// Commands returns the commands of the package.
func Commands(a *app.App) []*cobra.Command {
	return []*cobra.Command{newProxyCommand(a)}
}

// shownRoutes is how many of them are named when the proxy starts.
const shownRoutes = 8

func newProxyCommand(a *app.App) *cobra.Command {
	var f proxyFlags
	cmd := &cobra.Command{
		Use:     "proxy --to URL {--scope NAME --credentials HEADERS | --scope-header HEADER} [flags]",
		Short:   "Make a service idempotent with a reverse proxy",
		GroupID: app.GroupRun,
		Args:    cobra.NoArgs,
		Long:    proxyText,
		Example: `  idemctl proxy --to http://127.0.0.1:3000 --scope shop --credentials Authorization
  idemctl proxy --to http://127.0.0.1:3000 --scope-header X-Tenant --route 'POST /charges' --policy payments
  idemctl proxy --config proxy.yaml --check`,
		RunE: func(cmd *cobra.Command, _ []string) error { return serve(cmd.Context(), a, &f) },
	}
	f.register(cmd)
	return cmd
}

// serve is the command.
func serve(ctx context.Context, a *app.App, f *proxyFlags) error {
	if _, err := a.NewPrinter("proxy"); err != nil {
		return err
	}
	c, errs := f.config(ctx)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if len(errs) > 0 {
		last := len(errs) - 1
		for _, err := range errs[:last] {
			a.Warn("%s", render.Printable(err.Error()))
		}
		return app.Fail(app.ExitUsage, "idemctl proxy --help", "%w", errs[last])
	}
	if f.check {
		a.Note("idemctl: the configuration is valid: it would forward to %s", render.Printable(c.To.String()))
		describe(a, c)
		return nil
	}
	f.selectStore(&a.Flags, c)
	stdlog.SetOutput(io.Discard) // net/http quotes there what a service sends unasked
	log := slog.New(slog.NewTextHandler(a.Err, &slog.HandlerOptions{Level: slog.LevelWarn}))
	front, err := openFront(ctx, a, c, log)
	if err != nil {
		return err
	}
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", c.Listen)
	if err != nil {
		return errors.Join(err, front.Shutdown(ctx))
	}
	ctx, stop := untilHangup(ctx, log)
	defer stop()
	announce(a, c, l.Addr())
	return (&proxy.Server{Front: front, Log: log, Drain: c.Drain}).Serve(ctx, l)
}

// openFront opens the proxy on a database server or a file.
func openFront(ctx context.Context, a *app.App, c *proxy.Config, log *slog.Logger) (*proxy.Front, error) {
	access := app.Create
	if !a.OnServer() { // proxies can share a server, but not a file
		access |= app.Exclusive
	}
	store, err := a.Open(ctx, access, func(bolt *idem.BoltConfig) { bolt.CacheBytes = 0 }) // the default of services
	if err != nil {
		return nil, err
	}
	if a.OnServer() {
		return proxy.Open(c, log, func(more ...idem.Option) (*idem.Guard, error) { return idem.Start(store.ForGuard(), more...) })
	}
	front, err := proxy.Open(c, log, proxy.OnFile(store.Path, store.Config, admin.Socket(admin.Config{Log: log.Handler()})))
	err = store.NameCause(err)
	if errors.Is(err, idem.ErrLocked) {
		try := app.HolderHint(store.Path, "stop the other process first: only one proxy or service at a time can use a file, "+
			"so a rolling update or several replicas need PostgreSQL, see docs/deploying.md")
		return nil, app.Fail(app.ExitLocked, try, "%w", err)
	}
	return front, err
}

// announce says that requests can come.
func announce(a *app.App, c *proxy.Config, address net.Addr) {
	a.Note("idemctl: listening on http://%s, forwarding to %s", address, render.Printable(c.To.String()))
	describe(a, c)
	if proxy.Loopback(address.String()) {
		return
	}
	if headers := c.ScopeHeaders(); len(headers) > 0 {
		a.Note("idemctl: other machines can reach it, and any client can set %s: restrict access to the gateway", strings.Join(headers, ", "))
		return
	}
	a.Note("idemctl: other machines can reach it")
}

// describe says what is protected and whose keys they are, and prints the configuration's warnings.
func describe(a *app.App, c *proxy.Config) {
	what := []string{"POST and PATCH, and PUT and DELETE with a key,"}
	if len(c.Routes) > 0 {
		what = nil
	}
	for i, r := range c.Routes {
		if i == shownRoutes {
			what = append(what, fmt.Sprintf("%d more", len(c.Routes)-i))
			break
		}
		what = append(what, render.Printable(r.Pattern)+tenantNote(c, r))
	}
	scope := "scope " + c.Scope
	switch {
	case c.Scope == "" && c.ScopeHeader == "":
		scope = "the scope of each route"
	case c.Scope == "":
		scope = "the tenant in " + c.ScopeHeader
	case c.ScopeHeader != "":
		scope += " and the tenant in " + c.ScopeHeader
	}
	a.Note("idemctl: protecting %s under %s", strings.Join(what, ", "), scope)
	for _, warning := range c.Warnings() {
		a.Warn("%s", render.Printable(warning))
	}
}

// tenantNote marks a route whose scope header differs from the global one.
func tenantNote(c *proxy.Config, r proxy.Route) string {
	switch header := c.ScopeHeaderOf(r); header {
	case c.ScopeHeader:
		return ""
	case "":
		return " (no tenant)"
	default:
		return " (tenant in " + header + ")"
	}
}
