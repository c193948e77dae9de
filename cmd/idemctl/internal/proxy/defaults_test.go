package proxy

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// documentedDefaults reads the table of docs/proxy.md that has the given heading, and checks that it lists every setting.
// Of a cell that names several defaults it takes the first that is not a flag.
func documentedDefaults[T any](t *testing.T, heading string, settings []setting[T]) map[string]string {
	t.Helper()
	page, err := os.ReadFile("../../../../docs/proxy.md")
	require.NoError(t, err)
	_, table, _ := strings.Cut(strings.ReplaceAll(string(page), "\r", ""), "| "+heading+" | Default |")
	table, _, _ = strings.Cut(table, "\n\n")
	rows := regexp.MustCompile("(?m)^\\| `([a-z-]+)` \\|([^|]*)\\|").FindAllStringSubmatch(table, -1)
	require.Len(t, rows, len(settings))
	flags := map[string]string{"--timeout": DefaultTimeout.String(), "--scope": "shop"}
	defaults := make(map[string]string)
	for _, row := range rows {
		cell := strings.TrimSpace(strings.ReplaceAll(row[2], "`", ""))
		value, _, _ := strings.Cut(strings.TrimPrefix(cell, "--policy, or "), ", unless")
		if ofFlag, ok := flags[value]; ok {
			value = ofFlag
		}
		if value != "" {
			defaults[row[1]] = value
		}
	}
	return defaults
}

func parseValid(t *testing.T, file string) *Config {
	t.Helper()
	c, err := Parse("proxy.yaml", strings.NewReader("to: http://127.0.0.1:3000\nscope: shop\ncredentials: usual\n"+file))
	require.NoError(t, err, file)
	require.NoError(t, c.Validate(), file)
	return c
}

// effective describes the middleware of the first route by the settings that its options leave in idemhttp.
func effective(t *testing.T, g *idem.Guard, c *Config) map[string]string {
	t.Helper()
	route := c.Routes[0]
	got := map[string]string{"scope": strings.TrimPrefix(route.Scope, c.Scope), "success": fmt.Sprint(route.webhook)}
	observe := reflect.MakeFunc(reflect.TypeFor[idemhttp.Option](), func(args []reflect.Value) []reflect.Value {
		config := args[0].Elem()
		for i := range config.NumField() {
			if v := config.Field(i); v.Kind() != reflect.Func && v.Kind() != reflect.Chan {
				got[config.Type().Field(i).Name] = fmt.Sprint(reflect.Indirect(v))
			}
		}
		return nil
	}).Interface().(idemhttp.Option)
	_, err := idemhttp.New(g, scopeFunc(c.Scope, ""), append(c.options(route), observe)...)
	require.NoError(t, err)
	return got
}

func TestWritingARouteDefaultEqualsOmittingIt(t *testing.T) {
	needs.Markdown(t)
	t.Parallel()
	g := newGuard(t)
	for name, value := range documentedDefaults(t, "Route setting", routeSettings()) {
		for _, other := range []string{"", "webhook=true", "key-fields=id", "ignore-fields=sign"} {
			if strings.HasPrefix(other, name+"=") || name == "policy" { // a named policy is an extra option: see TestWebhookRetention
				continue
			}
			t.Run(name+" "+other, func(t *testing.T) {
				flag := func(more string) *Config {
					return configure(t, "to http://127.0.0.1:3000", "scope shop", "route POST /pay "+other+" "+more)
				}
				mapping := "routes:\n  POST /pay:\n    " + strings.Replace(other, "=", ": ", 1) + "\n    " + name + ": "
				omitted := effective(t, g, flag(""))
				for spelling, c := range map[string]*Config{
					"--route":     flag(name + "=" + value),
					"YAML string": parseValid(t, "routes: ['POST /pay "+other+" "+name+"="+value+"']"),
					"YAML value":  parseValid(t, mapping+value),
					"YAML list":   parseValid(t, mapping+"["+value+"]"),
				} {
					require.Equal(t, omitted, effective(t, g, c), spelling)
				}
			})
		}
	}
}

func TestWritingAPolicyDefaultEqualsOmittingIt(t *testing.T) {
	needs.Markdown(t)
	t.Parallel()
	omitted := parseValid(t, "policies: {mine: {}}").Policies["mine"]
	for name, value := range documentedDefaults(t, "Policy setting", policySettings()) {
		t.Run(name, func(t *testing.T) {
			// Only a preset's values give way to a webhook's retention or a server's session timeout.
			require.EqualExportedValues(t, omitted, parseValid(t, "policies: {mine: {"+name+": "+value+"}}").Policies["mine"])
		})
	}
}

func TestCompareAllFields(t *testing.T) {
	t.Parallel()
	type request struct{ query, body string }
	// Records without the part "all fields" read compare-fields=all like this. A field that is both
	// listed and ignored keeps the request from being compared whole.
	const asField = "compare-fields=all,a,amount,query:absent ignore-fields=a,amount"
	tests := []struct {
		name, before, after string
		first, other        request
		want                idemhttp.Status // for other
	}{
		{"body", "compare-fields=all", "compare-fields=all", request{"", `{"amount":5}`}, request{"", `{"amount":500}`}, idemhttp.StatusMismatch},
		{"upper case", "compare-fields=ALL", "compare-fields=ALL", request{"", "a=5"}, request{"", "a=500"}, idemhttp.StatusMismatch},
		{"boolean", "compare-fields=true", "compare-fields=true", request{"", "a=5"}, request{"", "a=500"}, idemhttp.StatusMismatch},
		{"old record of a boolean", asField, "compare-fields=true", request{"", "a=5"}, request{"", "a=500"}, idemhttp.StatusReplayed},
		{"query", "compare-fields=all", "compare-fields=all", request{"", "text"}, request{"a=5", "text"}, idemhttp.StatusMismatch},
		{
			"nothing selected", "compare-fields=all ignore-fields=sign", "compare-fields=all ignore-fields=sign",
			request{"", `{"sign":1}`}, request{"", `{"amount":5}`}, idemhttp.StatusMismatch,
		},
		{"setting added", "", "compare-fields=all", request{"a=1", `{"amount":5}`}, request{"a=1", `{"amount":500}`}, idemhttp.StatusMismatch},
		{"setting removed", "compare-fields=all", "", request{"a=1", `{"amount":5}`}, request{"a=1", `{"amount":500}`}, idemhttp.StatusMismatch},
		{"old record", asField, "compare-fields=all", request{"a=1", `{"amount":5}`}, request{"", `{"amount":500}`}, idemhttp.StatusReplayed},
		{"old record with that field", asField, "compare-fields=all", request{"", `{"all":5}`}, request{"", `{"all":500}`}, idemhttp.StatusMismatch},
		{"old record of text", asField, "compare-fields=all", request{"a=1", "text"}, request{"a=1", "other"}, idemhttp.StatusMismatch},
		{
			"old record with ignored fields", asField + ",sign", "compare-fields=all ignore-fields=sign",
			request{"", `{"amount":5,"sign":1}`}, request{"", `{"amount":5,"sign":2}`}, idemhttp.StatusReplayed,
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			s, g := newService(t), newGuard(t)
			post := func(settings string, q request) idemhttp.Status {
				r := httptest.NewRequest(http.MethodPost, newFront(t, s, g, "POST /pay "+settings)+"/pay?"+q.query, strings.NewReader(q.body))
				r.RequestURI, r.Header = "", http.Header{"Content-Type": {"application/json"}, idemhttp.HeaderKey: {"k"}}
				resp, err := http.DefaultTransport.RoundTrip(r)
				require.NoError(t, err)
				require.NoError(t, resp.Body.Close())
				return idemhttp.Status(resp.Header.Get(idemhttp.HeaderStatus))
			}
			require.Equal(t, idemhttp.StatusExecuted, post(tt.before, tt.first))
			require.Equal(t, idemhttp.StatusReplayed, post(tt.after, tt.first))
			require.Equal(t, tt.want, post(tt.after, tt.other))
			require.Len(t, s.seen(), 1)
		})
	}
}
