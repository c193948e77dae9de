//go:build !linux

package dirty

import "os"

// Exclude does nothing on this system.
func Exclude() (end func()) { return func() {} }

// ExcludeReads does nothing on this system.
func ExcludeReads(*os.File) {}

// Watch does nothing on this system.
type Watch struct{}

// NewWatch returns a Watch, which must be closed.
func NewWatch() *Watch { return &Watch{} }

// Count returns Unknown.
func (*Watch) Count(Count) Count { return Unknown }

// Close does nothing.
func (*Watch) Close() {}
