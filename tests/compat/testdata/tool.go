// Command tool calls keys of idem.db, and appends each effect to the file "ran". It is compiled
// against the baseline and the working tree, so it may use only the API that both have.
//
//	tool shared   opens the file as a short program does
//	tool killed   opens it as a service does, and exits while records are in the journal
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/idembolt/idem"
)

type order struct {
	ID    string
	Cents int64
	Due   time.Time
}

func main() {
	open := idem.OpenShared
	if os.Args[1] == "killed" {
		open = idem.Open
	}
	g, err := open("idem.db")
	if err != nil {
		log.Fatal(err)
	}
	ran, err := os.OpenFile("ran", os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		log.Fatal(err)
	}
	effects := 0
	for n := range 40 { // enough for a service to start its journal
		for scope, options := range map[string][]idem.CallOption{"plain": nil, "rerun": {idem.WithRerunOnChange()}, "declined": nil, "labelled": {idem.WithLabel("an order")}} {
			key := idem.Key{Scope: scope, ID: fmt.Sprint(n)}
			input := order{key.ID, 1999, time.Unix(int64(n), 0).UTC()}
			result, err := idem.Do(context.Background(), g, key, input, func(context.Context, *idem.Attempt) (order, error) {
				effects++
				if _, err := fmt.Fprintln(ran, key); err != nil || scope != "declined" {
					return input, err
				}
				return order{}, idem.Permanent(errors.New("declined"))
			}, options...)
			if err == nil && result.Value != input {
				fmt.Println("wrong result:", key, result.Value)
			} else if err != nil && !errors.Is(err, idem.ErrFailed) {
				log.Print(err)
			}
		}
	}
	if os.Args[1] != "killed" {
		err = g.Close()
	} else if effects > 0 {
		_, err = os.Stat("idem.db.journal")
	}
	if err != nil {
		log.Fatal(err)
	}
}
