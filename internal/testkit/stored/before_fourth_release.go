//go:build release_eda1c37 || release_ad5e184 || release_92833ef

package stored

import "testing"

// SinceFourthRelease reports whether the code under test has what 2157fa0 added.
const SinceFourthRelease = false

// Sessions returns no cases: the session formats of these releases are not covered.
func Sessions(Connect) Cases { return nil }

// ExpireSession has no session to wait for.
func ExpireSession(*testing.T, Connect) {}
