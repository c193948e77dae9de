// Package faults crosses real clients with network faults, and counts the effects at the server. Each client is used as the
// manual recommends for a server that does not deduplicate.
//
// The tests run on Linux, where a socket can refuse or ignore connections without giving up its port.
package faults
