// Package uplink has what the till, the office and flush share. See "Forwarding events" in
// docs/edge.md.
package uplink

import (
	"log"
	"log/slog"
	"net/http"
	"os"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/admin"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/outbox"
)

// Open opens till.db, and returns its guard, its outbox and a relay that posts to OFFICE_URL. It
// exits if that fails.
func Open(opts ...outbox.RelayOption) (*idem.Guard, *outbox.Outbox, *outbox.Relay) {
	publish, err := idemhttp.Publisher(idemhttp.PublisherConfig{
		URL:    os.Getenv("OFFICE_URL"),
		Header: http.Header{"Authorization": {Authorization()}},
	})
	Check(err)
	limits := idem.BoltConfig{MaxBytes: 200 << 20, LockTimeout: time.Minute}
	warnings := slog.Default().Handler()
	guard, err := idem.Open("till.db", idem.WithBolt(limits), idem.WithLogger(warnings), admin.Socket(admin.Config{}))
	Check(err)
	store, err := guard.BoltStore()
	Check(err)
	events, err := outbox.New(store)
	Check(err)
	opts = append(opts, outbox.WithGrace(0), outbox.WithLogger(warnings))
	relay, err := outbox.NewRelay(events, publish, opts...)
	Check(err)
	return guard, events, relay
}

// Authorization returns the header value for OFFICE_TOKEN. It exits if there is no token.
func Authorization() string {
	token := os.Getenv("OFFICE_TOKEN")
	if token == "" {
		log.Fatal("set OFFICE_TOKEN")
	}
	return "Bearer " + token
}

// Check logs err and exits, unless err is nil.
func Check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
