package main

import "os"

// startServer replaces that of the example, so that the README's program connects to the server in its first argument.
func startServer() (url string, stop func(), err error) {
	return os.Args[1], func() {}, nil
}
