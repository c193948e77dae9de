package app

import (
	"io"
	"os"
)

// OpenInput opens a file, or standard input for "-". regular is nil unless it is a regular file.
func OpenInput(a *App, name string) (from io.ReadCloser, regular *os.File, err error) {
	if name == "-" {
		return io.NopCloser(a.In), nil, nil
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, nil, err
	}
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
		regular = f
	}
	return f, regular, nil
}
