//go:build unix

package idemconnect_test

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/idembolt/idem/idemconnect"
	"github.com/idembolt/idem/internal/testkit/overhead"
)

// BenchmarkCall is what a guarded call costs more than a bare one, over a connection, with client and server in one process.
// With TMPDIR=/dev/shm a new key does not wait for a disk.
func BenchmarkCall(b *testing.B) {
	for name, key := range map[string]func(int) string{"repeat": func(int) string { return "k" }, "new key": strconv.Itoa} {
		b.Run(name, func(b *testing.B) {
			bare, guarded := serve(b, handlerOf(new(payments))), serve(b, handlerOf(new(payments), protect(b, idemconnect.Config{})))
			calls := 0
			charge := func(url string) func() {
				client := clientOf(bare.Client(), url, nil)
				return func() {
					calls++
					ctx, _ := keyed(b, key(calls))
					_, err := client.Charge(ctx, order("17", 1999))
					require.NoError(b, err)
				}
			}
			charge(guarded.URL)()
			overhead.Report(b, charge(bare.URL), charge(guarded.URL))
		})
	}
}
