package serve

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/cmd/idemctl/internal/proxy"
)

// proxyFlags are the flags of proxy.
type proxyFlags struct {
	settings []setting // those that the file has too, as they were given
	routes   []route
	policy   string // of the routes that name none
	file     string
	timeout  time.Duration
	drain    time.Duration
	optional bool
	failOpen bool
	check    bool
	given    func(flag string) bool
}

type (
	setting struct{ name, text string }
	route   struct{ text, policy string }
)

func (f *proxyFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.SortFlags = false
	f.given = flags.Changed
	text := func(name, usage string, set func(text string) error) {
		flags.Func(name, usage, func(text string) error {
			if text == "" { // as a script's variable is when something went wrong
				return app.WrongValue("--%s is empty", name)
			}
			return set(text)
		})
	}
	inFile := func(name, usage string) {
		text(name, usage, func(text string) error {
			f.settings = append(f.settings, setting{name, text})
			return nil
		})
	}
	inFile("listen", "`ADDRESS` to listen on, host:port (default "+proxy.DefaultListen+"); port 0 takes a free one")
	inFile("to", "`URL` of the service (required, here or in the file)")
	inFile("scope", "scope of the keys: a `NAME` for this service")
	inFile("scope-header", "the request `HEADER` that holds the tenant; set by a gateway, not by clients")
	inFile("credentials", "request `HEADERS` that identify the caller: a,b or none or usual")
	inFile("cors-origin", "let web pages of these `ORIGINS` use the service (CORS), a,b or *")
	inFile("error-format", "how the proxy writes its own errors: `NAME` is one of "+strings.Join(proxy.ErrorFormats(), ", "))
	text("route", "protect only `PATTERN`, such as 'POST /charges/{id}'; may be repeated", func(text string) error {
		f.routes = append(f.routes, route{text: text})
		return nil
	})
	text("policy", "policy `NAME` of the --route before it; before any, of all routes that name none (default api, with 35 days for a webhook)", f.setPolicy)
	flags.Var(app.NewTextFlag("config", &f.file), "config", "read `FILE`; flags override it, and their routes are added to its own")
	flags.Var(app.NewDurationFlag(&f.timeout, proxy.DefaultTimeout), "timeout", "how long a protected request may take before its outcome is unknown")
	flags.BoolVar(&f.optional, "optional-key", false, "forward requests without a key unprotected instead of rejecting them")
	flags.BoolVar(&f.failOpen, "fail-open", false, "forward requests unprotected while the store is unavailable")
	flags.Var(app.NewDurationFlag(&f.drain, proxy.DefaultDrain), "drain", "how long to wait for running requests when stopped")
	flags.BoolVar(&f.check, "check", false, "only check the flags and the file")
	_ = cmd.RegisterFlagCompletionFunc("error-format", cobra.FixedCompletions(proxy.ErrorFormats(), cobra.ShellCompDirectiveNoFileComp))
	_ = cmd.RegisterFlagCompletionFunc("policy", cobra.FixedCompletions(proxy.Preset(), cobra.ShellCompDirectiveNoFileComp))
}

// setPolicy gives a policy to the route before it, or to all if there is none.
func (f *proxyFlags) setPolicy(name string) error {
	policy, of := &f.policy, "of all routes"
	if last := len(f.routes) - 1; last >= 0 {
		policy, of = &f.routes[last].policy, fmt.Sprintf("of --route %q", f.routes[last].text)
	}
	if *policy != "" {
		return app.WrongValue("--policy %s: the policy %s is %s already", name, of, *policy)
	}
	*policy = name
	return nil
}

// config puts file and flags together. It returns all that is wrong with them.
func (f *proxyFlags) config(ctx context.Context) (*proxy.Config, []error) {
	c := proxy.NewConfig()
	if f.file != "" {
		var err error
		if c, err = readFile(ctx, f.file); err != nil {
			return nil, proxy.Errors(err)
		}
	}
	settings := f.settings
	for _, s := range []setting{
		{"policy", f.policy},
		{"timeout", f.timeout.String()},
		{"drain", f.drain.String()},
		{"optional-key", strconv.FormatBool(f.optional)},
		{"fail-open", strconv.FormatBool(f.failOpen)},
	} {
		if f.given(s.name) && s.text != "" { // --policy may have been given only for routes
			settings = append(settings, s)
		}
	}
	var errs []error
	for _, s := range settings {
		if err := c.Set(s.name, s.text); err != nil {
			errs = append(errs, fmt.Errorf("--%w", err))
		}
	}
	for _, r := range f.routes {
		if err := c.AddRoute("--route", r.text, r.policy); err != nil {
			errs = append(errs, proxy.Errors(err)...)
		}
	}
	if len(errs) > 0 {
		return nil, errs
	}
	if err := c.Validate(); err != nil {
		return nil, proxy.Errors(err)
	}
	return c, nil
}

// selectStore applies the file's values for the global flags that were not given.
func (f *proxyFlags) selectStore(global *app.GlobalFlags, c *proxy.Config) {
	global.DB = cmp.Or(global.DB, c.DB)
	if c.LockTimeout != nil && !f.given("lock-timeout") {
		global.LockTimeout = *c.LockTimeout
	}
}

// readFile returns as soon as ctx ends. Opening a pipe cannot be interrupted, so the reader is
// left to end with the process.
func readFile(ctx context.Context, path string) (*proxy.Config, error) {
	var c *proxy.Config
	done := make(chan error, 1)
	go func() {
		var err error
		c, err = proxy.ReadFile(path)
		done <- err
	}()
	select {
	case err := <-done:
		return c, err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}
