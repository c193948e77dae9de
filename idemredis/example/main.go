package main

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"os"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemredis"
	"github.com/redis/rueidis"
)

func main() {
	ctx := context.Background()
	client, err := idemredis.NewClient(rueidis.MustParseURL(cmp.Or(os.Getenv("REDIS_URL"), "redis://127.0.0.1:6379")))
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	store, err := idemredis.Open(ctx, client, idemredis.Config{})
	if err != nil {
		log.Fatal(err)
	}
	guard, err := idem.Start(store, idem.WithPolicy(idem.Payments)) // it closes the store in the end
	if err != nil {
		log.Fatal(err)
	}
	defer guard.Close()

	key := idem.Key{Scope: "charge", ID: "order-17"}
	res, err := idem.Do(ctx, guard, key, nil, func(context.Context, *idem.Attempt) (string, error) {
		return "charged", nil // runs once, whoever asks
	})
	fmt.Println(res.Value, res.Replayed, err)
}
