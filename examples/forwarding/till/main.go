// Till records a sale for each line of its input, which has a receipt number and an item. Until
// the input ends, it also sends the sales to the office. See "The sender" in docs/edge.md.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/examples/forwarding/uplink"
	"github.com/idembolt/idem/outbox"
)

func main() {
	guard, events, relay := uplink.Open()
	ctx, stop := context.WithCancel(context.Background())
	var sending sync.WaitGroup
	sending.Go(func() { uplink.Check(relay.Run(ctx)) })

	var failed error
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		receipt, item, _ := strings.Cut(lines.Text(), " ")
		key := idem.Key{Scope: "sale", ID: receipt}
		// Unlike Update, DoTx skips a duplicate sale and obeys MaxBytes.
		_, err := idem.DoTx(ctx, guard, key, item, func(ctx context.Context, tx *idem.Tx) (struct{}, error) {
			// Send the date, because CreatedAt can stay in 1970 after NTP sets the clock.
			sale, err := json.Marshal(map[string]string{"receipt": receipt, "item": item, "sold": time.Now().Format(time.RFC3339)})
			if err != nil {
				return struct{}{}, err
			}
			// A till with a new or restored store can reuse a number, so the ID stays empty.
			event := outbox.Event{AggregateType: "sale", AggregateID: receipt, Type: "Sold", Payload: sale}
			return struct{}{}, events.Append(tx, event)
		}, idem.WithRetention(30*24*time.Hour))
		if err != nil {
			log.Printf("sale %s failed: %v", receipt, err)
			failed = err // keep sending, which frees space
		}
	}
	stop()
	sending.Wait()
	uplink.Check(errors.Join(failed, lines.Err(), guard.Close()))
}
