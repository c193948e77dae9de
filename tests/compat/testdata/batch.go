// Command batch calls 80 keys of a shared store, and prints how many of them ran.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"

	"github.com/idembolt/idem"
)

func main() {
	g, err := idem.OpenShared(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	ran := 0
	for n := range 80 {
		result, err := idem.Do(context.Background(), g, idem.Key{Scope: "batch", ID: strconv.Itoa(n)}, nil,
			func(context.Context, *idem.Attempt) (int, error) { ran++; return n, nil })
		if err != nil || result.Value != n {
			log.Fatalf("key %d: %d, %v", n, result.Value, err)
		}
	}
	if err := g.Close(); err != nil {
		log.Fatal(err)
	}
	fmt.Print(ran)
}
