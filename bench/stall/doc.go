// Package stall measures how stores recover from one stall while calls keep arriving at a fixed rate. It is a Go benchmark, so
// that it can use the servers and the network of the tests. bench/README.md describes the method.
package stall
