// Package proc reports on the processes of this machine: their identity and liveness, the clock
// that they share, and which one holds the lock on a file.
package proc
