package wal

import (
	"os"
	"strings"

	"github.com/idembolt/idem/internal/platform/disk"
)

const (
	// Suffix is what a journal's name adds to that of its store. SQLite deletes or rewrites NAME-wal,
	// NAME-shm and NAME-journal even if NAME is no database, so it must be none of those.
	Suffix = ".journal"
	// FormerSuffix is the Suffix of earlier releases. Such a journal is recovered, but never
	// continued.
	FormerSuffix = "-wal"
)

// Suffixes returns Suffix and FormerSuffix.
func Suffixes() []string { return []string{Suffix, FormerSuffix} }

// Paths returns every path at which a store can have a journal, in the order of Suffixes.
func Paths(store string) []string {
	paths := Suffixes()
	for i, suffix := range paths {
		paths[i] = store + suffix
	}
	return paths
}

// Find returns the first of a store's Paths that exists, or else the path of a new journal.
func Find(store string) (path string, exists bool) {
	for _, path := range Paths(store) {
		if _, err := os.Lstat(path); err == nil {
			return path, true
		}
	}
	return store + Suffix, false
}

// StoreOf returns the store that has path among its Paths. It reads no file.
func StoreOf(path string) (store string, named bool) {
	for _, suffix := range Suffixes() {
		if store, named = strings.CutSuffix(path, suffix); named {
			break
		}
	}
	return store, named
}

// RemoveLeftovers removes the unfinished journals of a store whose lock the caller holds.
func RemoveLeftovers(store string) {
	for _, path := range Paths(store) {
		disk.RemoveLeftovers(path)
	}
}
