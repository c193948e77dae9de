package selector

import (
	"strings"

	"github.com/idembolt/idem/internal/convention/naming"
	"github.com/idembolt/idem/internal/convention/period"
)

// hashLength is that of every id_hash.
var hashLength = len(naming.HashID(""))

// matchesID reports whether query is id, id without the period that idemctl run appends, or its
// id_hash with or without the label of a log line. An empty query matches every id.
func matchesID(query, id string) bool {
	if query == "" || query == id {
		return true
	}
	query = strings.TrimSpace(query)
	if query == id || strings.HasPrefix(id, query) && isPeriodOf(query, id) {
		return true
	}
	hash := strings.TrimPrefix(query, "id_hash=")
	return len(hash) == hashLength && strings.EqualFold(hash, naming.HashID(id))
}

// isPeriodOf reports whether id is what the job with that name uses in one of its periods.
func isPeriodOf(job, id string) bool {
	name, _ := period.Of(id)
	return name != "" && id == period.ID(job, name)
}
