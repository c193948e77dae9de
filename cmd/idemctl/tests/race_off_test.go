//go:build !race

package tests

const raceMemory = 1
