//go:build !release_eda1c37 && !release_ad5e184 && !release_92833ef && !release_2157fa0 && !release_451926f && !release_3b4a653

package stored

// SinceSeventhRelease reports whether the code under test has what 4c9a41a0 added.
const SinceSeventhRelease = true
