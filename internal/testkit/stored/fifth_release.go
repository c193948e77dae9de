//go:build !release_eda1c37 && !release_ad5e184 && !release_92833ef && !release_2157fa0

package stored

// SinceFifthRelease reports whether the code under test has what 451926f2 added.
const SinceFifthRelease = true
