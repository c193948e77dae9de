// Flush sends the events in till.db for up to three seconds, and exits with 1 if any remain. See
// "Sending from cron" in docs/edge.md.
package main

import (
	"context"
	"errors"
	"log"
	"time"

	"github.com/idembolt/idem/examples/forwarding/uplink"
	"github.com/idembolt/idem/outbox"
)

func main() {
	guard, events, relay := uplink.Open(outbox.WithBackoff(time.Minute, time.Minute)) // one attempt per run
	ctx, stop := context.WithTimeout(context.Background(), 3*time.Second)
	go func() {
		defer stop()
		for range time.Tick(100 * time.Millisecond) {
			stats, err := events.Stats(ctx)
			if err != nil || stats.Depth == 0 {
				return
			}
		}
	}()
	relayErr := relay.Run(ctx)
	stats, err := events.Stats(context.Background())
	uplink.Check(errors.Join(relayErr, err, guard.Close()))
	if stats.Depth+stats.Parked > 0 {
		log.Fatalf("%d waiting, %d parked", stats.Depth, stats.Parked)
	}
}
