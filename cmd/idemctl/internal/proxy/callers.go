package proxy

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/protocol"
)

// usual is the value of credentials that stands for usualCredentials.
const usual = "usual"

// parseCredentials reads the names of headers, which may include "none", or "usual".
func parseCredentials(text string) ([]string, error) {
	names := human.SplitList(text)
	isUsual := func(name string) bool { return strings.EqualFold(name, usual) }
	switch {
	case text == "none":
		return []string{}, nil
	case !slices.ContainsFunc(names, isUsual):
		return names, accepted(idemhttp.Credentials(names...))
	case len(names) > 1:
		return nil, errors.New("usual cannot be combined with other headers: name those that identify your callers")
	}
	return []string{usual}, nil
}

// writtenCredentials returns the setting that applies to a route, or nil if there is none.
func (c *Config) writtenCredentials(r Route) []string {
	if r.credentials != nil {
		return r.credentials
	}
	return c.Credentials
}

// namesCredentials reports whether a route has its own list of headers, which may be empty.
func (c *Config) namesCredentials(r Route) bool {
	written := c.writtenCredentials(r)
	return written != nil && !slices.Contains(written, usual)
}

// credentials returns the request headers that duplicates are compared by, so that a key alone does
// not retrieve another caller's response. A scope header separates the keys already. A signed route
// records the usual headers, as its stored events do, but lets them change.
// Only an unsigned route with its own list rejects a request that has none of them.
func (c *Config) credentials(r Route) []string {
	switch named := c.namesCredentials(r); {
	case named && r.verified():
		return append(slices.Clip(c.writtenCredentials(r)), protocol.Anonymous)
	case named:
		return c.writtenCredentials(r)
	case c.ScopeHeaderOf(r) != "":
		return nil
	}
	return append(usualCredentials(), protocol.Anonymous)
}

// usualCredentials are the headers by which clients of many services identify themselves,
// or a gateway does it for them. The list and its order are a stored format.
func usualCredentials() []string {
	return []string{
		"Authorization", "Cookie", "Api-Key", "Apikey", "Api-Token", "X-Api-Key", "X-Apikey", "X-Api-Token", "X-Auth-Token",
		"X-Access-Token", "X-Session-Token", "Private-Token", "X-Goog-Api-Key", "Ocp-Apim-Subscription-Key", "X-Functions-Key",
		"X-Amz-Security-Token", "X-Shopify-Access-Token", "X-Vault-Token", "Stripe-Account", "X-Forwarded-User",
		"X-Forwarded-Email", "X-Auth-Request-User", "X-Remote-User", "Remote-User", "X-Amzn-Oidc-Identity",
	}
}

// checkCallers returns the lines of one error if a route has no way to distinguish its callers.
func (c *Config) checkCallers() []error {
	i := slices.IndexFunc(c.routes(), func(r Route) bool {
		return c.writtenCredentials(r) == nil && c.ScopeHeaderOf(r) == "" && !r.verified()
	})
	if i < 0 {
		return nil
	}
	problem := errors.New("no caller identity specified, so one caller could get another's response")
	if len(c.Routes) > 0 {
		problem = c.Routes[i].wrong(problem)
	}
	return []error{
		fmt.Errorf("%w: give one of these, as a flag or in the file", problem),
		errors.New("  --credentials Authorization  the header that identifies a caller; also X-Api-Key, Cookie:sid or a list"),
		errors.New("  --scope-header X-Tenant      a header that a trusted gateway sets for each caller"),
		errors.New("  --credentials none           there is one caller, or callers have no identity and may share responses"),
		errors.New("  --credentials usual          25 common headers"),
		errors.New("  signature and secret-file    on a webhook route, to verify its sender"),
		errors.New("if this route has stored requests, choose usual: under other credentials their retries get 422, and under a scope header they run again"),
	}
}
