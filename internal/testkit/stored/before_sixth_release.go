//go:build release_eda1c37 || release_ad5e184 || release_92833ef || release_2157fa0 || release_451926f

package stored

// SinceSixthRelease reports whether the code under test has what 3b4a6536 added.
const SinceSixthRelease = false
