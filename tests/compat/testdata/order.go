// Command order calls the key order/1 of idem.db, appends each effect to the file "ran", and prints
// the outcome.
//
//	order steps|saga ["before EFFECT"|"after EFFECT"]
//
// The second argument is the point at which the process dies. The saga's shipment is refused.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/saga"
)

func main() {
	g, err := idem.OpenShared("idem.db")
	if err != nil {
		log.Fatal(err)
	}
	work := steps
	if os.Args[1] == "saga" {
		work = saga.Func(refusedOrder)
	}
	result, err := idem.Do(context.Background(), g, idem.Key{Scope: "order", ID: "1"}, nil, work)
	switch {
	case errors.Is(err, idem.ErrInterrupted):
		fmt.Print("interrupted")
	case errors.Is(err, idem.ErrFailed):
		fmt.Print("failed: ", result.Record.Error)
	case err != nil:
		log.Fatal(err)
	default:
		fmt.Print("completed: ", result.Value)
	}
	err = g.Close()
	if err != nil {
		log.Fatal(err)
	}
}

func steps(ctx context.Context, a *idem.Attempt) (string, error) {
	var results []string
	for _, name := range []string{"reserve", "charge", "ship"} {
		result, err := idem.Step(ctx, a, name, step(name))
		if err != nil {
			return "", err
		}
		results = append(results, result)
	}
	return strings.Join(results, " "), nil
}

func refusedOrder(ctx context.Context, s *saga.Saga) (string, error) {
	undo := func(_ context.Context, result string) error { return perform("undo-" + result) }
	for _, name := range []string{"reserve", "pack", "charge"} {
		_, err := saga.Step(ctx, s, name, step(name), undo)
		if err != nil {
			return "", err
		}
	}
	refuse := func(context.Context) (string, error) {
		return "", idem.Permanent(errors.Join(errors.New("refused"), perform("ship")))
	}
	return saga.Step(ctx, s, "ship", refuse, nil)
}

// step returns a step whose result is its name.
func step(name string) func(context.Context) (string, error) {
	return func(context.Context) (string, error) { return name, perform(name) }
}

func perform(effect string) error {
	dieAt("before " + effect)
	ran, err := os.OpenFile("ran", os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(ran, effect)
	dieAt("after " + effect)
	return errors.Join(err, ran.Close())
}

func dieAt(point string) {
	if slices.Contains(os.Args[2:], point) {
		os.Exit(9)
	}
}
