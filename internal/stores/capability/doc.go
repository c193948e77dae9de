// Package capability reaches the optional interfaces of a store through the stores that wrap it. A
// caller looks one up with As, and a wrapper forwards those of package idem by embedding Optional.
package capability
