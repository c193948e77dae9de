// Package kinds holds what idemctl and the web UI know about the data of the patterns and adapters:
// what each kind of record contains, what a change to it entails, and in which order parked events
// are requeued.
package kinds
