// Package relaying holds the rules by which the relays of all outboxes share their workers and end
// a back-off early.
package relaying

const (
	// typesAtOnce is how many aggregate types can have all their workers at the same time.
	typesAtOnce = 16
	mostWorkers = 1024
)

// TotalWorkers returns how many publishes may run in all, if each aggregate type has so many
// workers. One worker stays one, because its publisher need not be safe for concurrent use.
func TotalWorkers(perType int) int {
	if perType == 1 {
		return 1
	}
	return min(typesAtOnce*perType, mostWorkers)
}
