// Package dirty detects that the process has written to a file other than a store's.
//
// Linux charges a thread for each clean page of a file that it modifies, and adds the charges of a
// child to its parent when that has waited for it. The package subtracts what threads are charged
// within Exclude. Counting the stores' bytes would not work: the kernel charges whole folios, and
// on some file systems also metadata, even during a sync.
//
// A write to a page that is already dirty is not charged. A rename or a removal rarely is.
package dirty

// Count changes whenever a page becomes dirty outside Exclude. It wraps around, so only equality
// has a meaning, and only while one Watch stays open.
type Count int64

// Unknown is the Count if the system cannot tell.
const Unknown Count = -1
