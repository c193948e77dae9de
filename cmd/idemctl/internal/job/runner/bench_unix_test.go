//go:build unix

package runner

import (
	"io"
	"os/exec"
	"testing"
)

// BenchmarkStart compares a supervised trivial command with a bare one.
func BenchmarkStart(b *testing.B) {
	v := newBatch(b)
	measure := func(name string, run func() error) {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			b.SetParallelism(4)
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					if err := run(); err != nil {
						b.Error(err)
					}
				}
			})
		})
	}
	measure("bare", func() error { return exec.Command("true").Run() })
	measure("supervised", func() error {
		_, err := v.Run(b.Context(), Command{Args: []string{"true"}, Stdout: io.Discard, Stderr: io.Discard})
		return err
	})
}
