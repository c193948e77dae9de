//go:build !cgo

package sqlitebuild

const hasFdatasync = false
