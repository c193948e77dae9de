package admin_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
)

// document is docs/admin-api.json, as far as the test needs it.
type document struct {
	Paths      map[string]map[string]operation `json:"paths"`
	Components struct {
		Schemas map[string]schema `json:"schemas"`
	} `json:"components"`
}

type operation struct {
	Responses map[string]struct {
		Content map[string]struct {
			Schema schema `json:"schema"`
		} `json:"content"`
	} `json:"responses"`
}

type schema struct {
	Ref        string            `json:"$ref"`
	Type       any               `json:"type"` // a name or a list of them
	Enum       []string          `json:"enum"`
	Properties map[string]schema `json:"properties"`
	Required   []string          `json:"required"`
	Items      *schema           `json:"items"`
	AnyOf      []schema          `json:"anyOf"`
	Additional json.RawMessage   `json:"additionalProperties"`
}

// check returns what in a value is not as the schema says.
func (d *document) check(s schema, v any, at string) error {
	if s.Ref != "" {
		return d.check(d.Components.Schemas[strings.TrimPrefix(s.Ref, "#/components/schemas/")], v, at)
	}
	if len(s.AnyOf) > 0 {
		var errs []error
		for _, one := range s.AnyOf {
			err := d.check(one, v, at)
			if err == nil {
				return nil
			}
			errs = append(errs, err)
		}
		return errors.Join(errs...)
	}
	var is string
	switch v := v.(type) {
	case nil:
		is = "null"
	case bool:
		is = "boolean"
	case string:
		is = "string"
		if len(s.Enum) > 0 && !slices.Contains(s.Enum, v) {
			return fmt.Errorf("%s is %q, not one of %q", at, v, s.Enum)
		}
	case json.Number:
		is = "number"
		if !strings.ContainsAny(v.String(), ".eE") {
			is = "integer"
		}
	case []any:
		is = "array"
		for i, item := range v {
			if err := d.check(*s.Items, item, fmt.Sprintf("%s[%d]", at, i)); err != nil {
				return err
			}
		}
	case map[string]any:
		is = "object"
		if err := d.checkMembers(s, v, at); err != nil {
			return err
		}
	}
	if allowed := fmt.Sprint(s.Type); !strings.Contains(allowed, is) && (is != "integer" || !strings.Contains(allowed, "number")) {
		return fmt.Errorf("%s is %s, not %s", at, is, allowed)
	}
	return nil
}

func (d *document) checkMembers(s schema, v map[string]any, at string) error {
	for _, name := range s.Required {
		if _, ok := v[name]; !ok {
			return fmt.Errorf("%s has no %s", at, name)
		}
	}
	for name, value := range v {
		member, known := s.Properties[name]
		if !known && json.Unmarshal(s.Additional, &member) != nil {
			return fmt.Errorf("%s has %s, which is not described", at, name)
		}
		if err := d.check(member, value, at+"."+name); err != nil {
			return err
		}
	}
	return nil
}

// TestOpenAPI makes every call that docs/admin-api.json describes, and compares the answers with it.
func TestOpenAPI(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../docs/admin-api.json")
	require.NoError(t, err)
	var d document
	require.NoError(t, json.Unmarshal(text, &d))
	g, err := idem.Open(t.TempDir()+"/idem.db", idem.WithKeepFailure())
	require.NoError(t, err)
	defer g.Close()
	for i, answer := range []error{nil, idem.Unknown(errors.New("no answer")), idem.Unknown(errors.New("no answer"))} {
		_, _ = idem.Do(t.Context(), g, idem.Key{Scope: "order", ID: fmt.Sprint(i)}, nil, func(context.Context, *idem.Attempt) (string, error) { return "made", answer })
	}
	parkEvents(t, g, "mails", "e-1", "e-2")
	h := admin.New(g, admin.Config{ServeBuckets: true})
	s := httptest.NewServer(h)
	defer s.Close()
	defer h.Close()
	calls := []struct{ method, path, query, body string }{
		{"get", "/v1/info", "", ""},
		{"get", "/v1/counters", "", ""},
		{"get", "/v1/attempts", "", ""},
		{"get", "/v1/history", "", ""},
		{"get", "/v1/summary", "limit=2", ""},
		{"get", "/v1/summary", "within=soon", ""},
		{"get", "/v1/check", "", ""},
		{"get", "/v1/records", "values=true&stored=true", ""},
		{"get", "/v1/record", "key=order/0&stored=true", ""},
		{"get", "/v1/record", "key=order/none", ""},
		{"put", "/v1/record", "key=order/0", stored(t, g, "order/0")},
		{"put", "/v1/record", "key=order/0&version=2", stored(t, g, "order/0")},
		{"delete", "/v1/record", "key=order/0&version=1", ""},
		{"post", "/v1/settle", "key=order/1", `{"verdict": "failed", "error": "declined", "reason": "asked"}`},
		{"post", "/v1/settle", "key=order/2", `{"verdict": "released", "reason": "asked"}`},
		{"post", "/v1/discard", "key=order/0", ""},
		{"post", "/v1/calls", "", ""},
		{"post", "/v1/expire", "limit=10", ""},
		{"get", "/v1/outboxes", "", ""},
		{"get", "/v1/outbox", "bucket=mails&parked=true&payloads=true", ""},
		{"get", "/v1/outbox", "bucket=idem.meta", ""},
		{"post", "/v1/outbox/retry", "bucket=mails&id=e-1", ""},
		{"get", "/v1/outbox", "bucket=mails", ""},
		{"post", "/v1/outbox/drop", "bucket=mails&id=e-2", ""},
		{"post", "/v1/outbox/drop", "bucket=mails&id=e-2", ""},
		{"post", "/v1/outbox/drop-waiting", "bucket=mails&id=e-1&number=3", ""},
		{"post", "/v1/outbox/drop-waiting", "bucket=mails&id=e-1&number=3", ""},
		{"get", "/v1/snapshot", "", ""},
		{"post", "/v1/compact", "", ""},
		{"get", "/v1/transfer", "partial=true", ""},
		{"get", "/v1/transfer/dump", "", ""},
		{"post", "/v1/transfer", "", `{"entries": [{"bucket": "YQ==", "key": "YQ==", "value": ""}]}`},
		{"post", "/v1/versions", "above=10", ""},
		{"get", "/v1/owner", "name=r:gone", ""},
		{"post", "/v1/event", "", `{"at": "", "event": "replayed", "key": "order/0"}`},
	}
	made := map[string]bool{"get /v1/events": true, "get /v1/metrics": true} // see TestEvents and TestMetrics
	for _, c := range calls {
		made[c.method+" "+c.path] = true
		r, err := http.NewRequestWithContext(t.Context(), strings.ToUpper(c.method), s.URL+c.path+"?"+c.query, strings.NewReader(c.body))
		require.NoError(t, err)
		resp, err := s.Client().Do(r)
		require.NoError(t, err)
		answer, err := io.ReadAll(resp.Body)
		require.NoError(t, errors.Join(err, resp.Body.Close()))
		var v any
		numbers := json.NewDecoder(strings.NewReader(string(answer)))
		numbers.UseNumber()
		require.NoError(t, numbers.Decode(&v), "%s", answer)
		status := "default"
		if resp.StatusCode == http.StatusOK {
			status = "200"
		}
		described, ok := d.Paths[c.path][c.method]
		require.True(t, ok, "%s %s is not described", c.method, c.path)
		require.NoError(t, d.check(described.Responses[status].Content[resp.Header.Get("Content-Type")].Schema, v, c.method+" "+c.path), "%s", answer)
	}
	for path, methods := range d.Paths {
		for method := range methods {
			require.True(t, made[method+" "+path], "%s %s is described and was not called", method, path)
		}
	}
}

// stored is the body of a PUT with a record that is there.
func stored(t *testing.T, g *idem.Guard, text string) string {
	t.Helper()
	key, err := idem.ParseKey(text)
	require.NoError(t, err)
	rec, err := g.Store().Get(t.Context(), key)
	require.NoError(t, err)
	form, err := idem.MarshalRecord(rec)
	require.NoError(t, err)
	body, err := json.Marshal(map[string][]byte{"stored": form})
	require.NoError(t, err)
	return string(body)
}
