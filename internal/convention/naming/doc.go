// Package naming defines the names that idem itself derives or reserves: the IDs of broker
// messages, the hashes of IDs in logs, and the names of a migration's records, a route's counts,
// a relay's state and a saga's steps. They outlive the process, so none may change.
package naming
