package tests

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/idembolt/idem/cmd/idemctl/internal/cli"
)

// measured is idemctl, and writes the most memory that its process has had at a time to
// the file "measured", in KiB. What Linux reports to a parent process would not do: it
// includes the memory of the process that the program was started from.
func measured() {
	code := cli.Run(context.Background(), os.Args[1:], os.Stdin, os.Stdout, os.Stderr, os.Getenv)
	status, err := os.ReadFile("/proc/self/status")
	if err == nil {
		_, peak, _ := strings.Cut(string(status), "VmHWM:")
		err = os.WriteFile("measured", []byte(strings.Fields(peak)[0]), 0o600)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(code)
}
