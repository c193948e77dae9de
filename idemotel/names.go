package idemotel

import (
	"strings"

	"github.com/idembolt/idem/admin"
)

// nameOf returns how a metric is named by the conventions of OpenTelemetry, and its unit. Exporters for Prometheus make the
// name that package admin has of it again.
func nameOf(m *admin.Metric) (name, unit string) {
	name = strings.TrimSuffix(strings.TrimPrefix(m.Name, "idem_"), "_total")
	for suffix, of := range map[string]string{"_seconds": "s", "_bytes": "By"} {
		if rest, ok := strings.CutSuffix(name, suffix); ok {
			name, unit = rest, of
		}
	}
	for _, thing := range []string{"attempt", "call", "event", "record", "warning"} {
		if unit == "" && strings.Contains(name, thing+"s") {
			unit = "{" + thing + "}"
		}
	}
	for _, namespace := range []string{"cache", "file", "function", "outbox", "store"} {
		if rest, ok := strings.CutPrefix(name, namespace+"_"); ok {
			name = namespace + "." + rest
		}
	}
	return "idem." + name, unit
}
