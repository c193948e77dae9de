package inspect

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"net/http"
	"os/exec"
	"runtime"
	"time"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem/admin/ui"
	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/proxy"
)

type uiCommand struct {
	*app.App
	listen     string
	writes     bool
	hideValues bool
	open       bool
}

func newUICommand(a *app.App) *cobra.Command {
	c := &uiCommand{App: a}
	cmd := &cobra.Command{
		Use:        "ui",
		GroupID:    app.GroupInspect,
		SuggestFor: []string{"web"},
		Short:      "Inspect the store in a browser",
		Long: `Serves a web UI with interrupted keys, batches, all records and live events. It
uses the admin socket of a running service, or else the file. If a service
without a socket holds the file, the UI can only read.

The printed URL is local to this machine and contains a secret, which the
browser keeps until it is closed. For remote access, forward the port:

  ssh -L 7070:127.0.0.1:7070 HOST

Nothing can be changed unless --allow-writes is given. Everything but live
updates works without JavaScript or a mouse: "/" focuses the search field, and
"j" and "k" move through a list.`,
		Example: `  idemctl ui --db /var/lib/shop/idem.db
  idemctl ui --allow-writes --open
  idemctl ui --listen 127.0.0.1:7070`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.run(cmd.Context()) },
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.BoolVar(&c.writes, "allow-writes", false, "allow resolving keys, removing records, and retrying or dropping events")
	flags.BoolVar(&c.hideValues, "hide-values", false, "never show the values of records, and mask URLs in errors")
	flags.Var(app.NewTextFlag("listen", &c.listen), "listen", "loopback `ADDRESS` to listen on, host:port (default 127.0.0.1 and a free port)")
	flags.BoolVar(&c.open, "open", false, "open the web UI in a browser")
	return cmd
}

func (c *uiCommand) run(ctx context.Context) error {
	if _, err := c.NewPrinter("ui"); err != nil {
		return err
	}
	restart := c.restart()
	if c.listen == "" {
		c.listen = "127.0.0.1:0"
	}
	if !proxy.Loopback(c.listen) {
		return app.Fail(app.ExitUsage, "ssh -L, for remote access", "--listen %q is not a loopback address, such as 127.0.0.1:7070", c.listen)
	}
	store, err := openPageStore(ctx, c.App, c.writes)
	if err != nil {
		return err
	}
	store.restart = restart
	guard, err := app.NewGuard(store)
	if err != nil {
		return err
	}
	page := ui.New(guard, ui.Config{AllowWrites: c.writes, HideValues: c.hideValues})
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", c.listen)
	if err != nil {
		return errors.Join(err, page.Close())
	}
	d := newDoor(page, l.Addr().String(), rand.Text())
	if c.Note("idemctl: stop it with Ctrl-C"); c.open {
		c.openBrowser(ctx, d.url())
	}
	if _, err := c.Out.Write([]byte(d.url() + "\n")); err != nil {
		return errors.Join(err, l.Close(), page.Close())
	}
	return servePage(ctx, l, d, page)
}

// restart returns the arguments of this call with --allow-writes, apart from those for the store.
func (c *uiCommand) restart() string {
	args := "ui --allow-writes"
	if c.hideValues {
		args += " --hide-values"
	}
	if c.listen != "" {
		args += " " + app.FlagHint("--listen", c.listen)
	}
	return args
}

const (
	uiHeaderTime = 5 * time.Second
	uiTime       = time.Minute // for one request and its answer; streams set their own
	uiDrain      = 2 * time.Second
)

// servePage answers until ctx ends.
func servePage(ctx context.Context, l net.Listener, d *door, page *ui.Handler) error {
	server := &http.Server{
		Handler: d, ReadHeaderTimeout: uiHeaderTime, ReadTimeout: uiTime, WriteTimeout: uiTime, IdleTimeout: uiTime,
	}
	server.RegisterOnShutdown(func() { _ = page.Close() })
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(l) }()
	select {
	case err := <-ended:
		return errors.Join(err, page.Close())
	case <-ctx.Done():
	}
	limit, cancel := context.WithTimeout(context.WithoutCancel(ctx), uiDrain)
	defer cancel()
	err := server.Shutdown(limit)
	if errors.Is(err, context.DeadlineExceeded) {
		err = server.Close()
	}
	<-ended
	return err
}

// openBrowser asks the desktop to. That there is none is no reason to stop: the address is printed too.
func (c *uiCommand) openBrowser(ctx context.Context, url string) {
	program := []string{"xdg-open"}
	switch runtime.GOOS {
	case "darwin":
		program = []string{"open"}
	case "windows":
		program = []string{"rundll32", "url.dll,FileProtocolHandler"}
	}
	if err := exec.CommandContext(ctx, program[0], append(program[1:], url)...).Run(); err != nil {
		c.Warn("no browser could be opened (%v): open the address yourself", err)
	}
}
