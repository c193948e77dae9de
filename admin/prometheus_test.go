package admin_test

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/internal/testkit/needs"
)

// expressions returns the value of every member with this name, however deep.
func expressions(v any, name string) (found []string) {
	switch v := v.(type) {
	case map[string]any:
		for member, value := range v {
			if text, ok := value.(string); ok && member == name {
				found = append(found, text)
			}
			found = append(found, expressions(value, name)...)
		}
	case []any:
		for _, item := range v {
			found = append(found, expressions(item, name)...)
		}
	}
	return found
}

// TestPrometheusFiles holds docs/prometheus against what is served: rules and dashboard ask for nothing that is not there, and
// the dashboard and the page leave nothing out.
func TestPrometheusFiles(t *testing.T) {
	needs.Markdown(t)
	t.Parallel()
	g, err := idem.Open(t.TempDir() + "/idem.db")
	require.NoError(t, err)
	defer g.Close()
	call(t, g, "order", "1", idem.Unknown(errors.New("no answer")))
	appendEvents(t, g, "outbox", "e-1")
	h := admin.New(g, admin.Config{})
	defer h.Close()
	s := httptest.NewServer(h)
	defer s.Close()
	c, err := admin.Connect(t.Context(), s.Client(), s.URL)
	require.NoError(t, err)
	served, outcomes := make(map[string]bool), make(map[string]bool)
	for sample := range metricsOf(t, c) {
		name, label, _ := strings.Cut(sample, "{")
		served[familyOf(name)] = true
		if outcome, ok := strings.CutPrefix(label, `outcome="`); ok {
			outcomes[strings.TrimSuffix(outcome, `"}`)] = true
		}
	}

	read := func(name string) []byte {
		text, err := os.ReadFile("../docs/prometheus/" + name)
		require.NoError(t, err)
		return text
	}
	var rules, dashboard any
	require.NoError(t, yaml.Unmarshal(read("alerts.yaml"), &rules))
	require.NoError(t, json.Unmarshal(read("dashboard.json"), &dashboard))
	metric, outcome := regexp.MustCompile(`idem_[a-z_]+`), regexp.MustCompile(`outcome=~?"([a-z|-]+)"`)
	names := func(texts ...string) []string {
		found := make(map[string]bool)
		for _, text := range texts {
			for _, name := range metric.FindAllString(text, -1) {
				found[familyOf(name)] = true
			}
			for _, selected := range outcome.FindAllStringSubmatch(text, -1) {
				for name := range strings.SplitSeq(selected[1], "|") {
					require.Contains(t, outcomes, name, "%s", text)
				}
			}
		}
		return slices.Sorted(maps.Keys(found))
	}
	alerts := expressions(rules, "expr")
	require.NotEmpty(t, alerts)
	for _, series := range regexp.MustCompile(`idem_[a-z_]+\{reason="[^"]*"\}`).FindAllString(strings.Join(alerts, "\n"), -1) {
		require.Contains(t, metricsOf(t, c), series)
	}
	require.Subset(t, slices.Sorted(maps.Keys(served)), names(alerts...))
	require.Equal(t, slices.Sorted(maps.Keys(served)), names(expressions(dashboard, "expr")...), "the dashboard")
	require.Equal(t, slices.Sorted(maps.Keys(served)), names(string(read("README.md"))), "the page")
	for name := range outcomes {
		require.Contains(t, string(read("README.md")), name)
	}
}

func TestCacheMetricsHaveNoFalseZeroes(t *testing.T) {
	t.Parallel()
	ofCache := func(info idem.BoltInfo) (samples []admin.Sample) {
		for _, m := range (&admin.Metrics{Info: &info}).All() {
			if strings.HasPrefix(m.Name, "idem_cache_") {
				samples = append(samples, m.Samples...)
			}
		}
		return samples
	}
	require.Empty(t, ofCache(idem.BoltInfo{Records: 5}), "a file at rest")
	require.Equal(t, []admin.Sample{{Value: 0}, {Value: 1}, {Value: 700}}, ofCache(idem.BoltInfo{CacheMisses: 1, CacheUsedBytes: 700}))
}
