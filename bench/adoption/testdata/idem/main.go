// This program runs one key, or replays it.
package main

import (
	"context"
	"fmt"
	"log"

	"github.com/idembolt/idem"
)

func main() {
	g, err := idem.OpenShared("idem.db")
	if err != nil {
		log.Fatal(err)
	}
	defer g.Close()
	work := func(context.Context, *idem.Attempt) (string, error) { return "done", nil }
	res, err := idem.Do(context.Background(), g, idem.Key{Scope: "jobs", ID: "1"}, "input", work)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(res.Value)
}
