// Command manual writes the pages of idemctl for man into a folder: go run ./cmd/idemctl/internal/manpage/manual DIR.
package main

import (
	"fmt"
	"os"

	"github.com/idembolt/idem/cmd/idemctl/internal/cli"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: manual DIR")
		os.Exit(2)
	}
	if err := cli.WriteManual(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
