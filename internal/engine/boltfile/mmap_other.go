//go:build !unix

package boltfile

// explainMmap returns err unchanged: here bbolt names the call that failed.
func explainMmap(err error, _ string, _ bool) error { return err }
