package idem_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/idembolt/idem"
)

// Two copies of a job have one file open at the same time, and only one sends the report.
func ExampleOpenShared() {
	dir, err := os.MkdirTemp("", "idem")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer func() { _ = os.RemoveAll(dir) }()

	for range 2 { // each turn stands for a process
		guard, err := idem.OpenShared(filepath.Join(dir, "jobs.db"))
		if err != nil {
			fmt.Println(err)
			return
		}
		defer func() { _ = guard.Close() }()

		key := idem.Key{Scope: "report", ID: "2026-03-14"}
		res, err := idem.Do(context.Background(), guard, key, nil, func(context.Context, *idem.Attempt) (string, error) {
			fmt.Println("sending the report")
			return "sent", nil
		})
		fmt.Println(res.Value, res.Replayed, err)
	}

	// Output:
	// sending the report
	// sent false <nil>
	// sent true <nil>
}
