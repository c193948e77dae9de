//go:build race

package tests

// raceMemory is how much more memory the race detector may take.
const raceMemory = 3
