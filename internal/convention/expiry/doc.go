// Package expiry computes when a record expires: the default and sliding retentions, the floor of
// an unresolved record, the expiry that means forever, and the marks by which idemctl remembers
// what it has kept. The marks are stored formats, described in docs/format.md.
package expiry
