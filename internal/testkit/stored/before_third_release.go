//go:build release_eda1c37 || release_ad5e184

package stored

// SinceThirdRelease reports whether the code under test has what 92833ef added.
const SinceThirdRelease = false

func sinceThirdRelease() Cases { return nil }
