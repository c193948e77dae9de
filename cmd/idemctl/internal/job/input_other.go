//go:build !unix

package job

import (
	"io"
	"os"
)

// copyInput copies an input to w. No path names an inherited pipe here.
func copyInput(w io.Writer, f *os.File) error {
	_, err := io.Copy(w, f)
	return err
}

// RejectNamedPipe accepts every input: no path names a pipe here.
func RejectNamedPipe(string, []string) error { return nil }
