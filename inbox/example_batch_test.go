package inbox_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/inbox"
)

// A webhook sender batches events, and a later batch may repeat some of them. No key of the request can protect that,
// so the handler deduplicates each event.
func Example_webhookBatch() {
	dir, err := os.MkdirTemp("", "inbox")
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	guard, err := idem.Open(filepath.Join(dir, "events.db"))
	if err != nil {
		panic(err)
	}
	defer func() { _ = guard.Close() }()
	events, err := inbox.New(guard, "line")
	if err != nil {
		panic(err)
	}

	receive := func(w http.ResponseWriter, r *http.Request) { // after the signature is verified
		var batch struct {
			Events []struct {
				ID string `json:"webhookEventId"`
			} `json:"events"`
		}
		if err := json.NewDecoder(r.Body).Decode(&batch); err != nil {
			http.Error(w, "malformed batch", http.StatusBadRequest)
			return
		}
		for _, event := range batch.Events {
			outcome, err := events.Handle(r.Context(), event.ID, func(context.Context, *idem.Tx) error {
				return nil // write the event's effects to the transaction
			})
			if err != nil { // the redelivery skips the events that are done
				http.Error(w, "retry later", http.StatusInternalServerError)
				return
			}
			fmt.Println(event.ID, outcome)
		}
	}

	for _, body := range []string{
		`{"events": [{"webhookEventId": "A"}]}`,
		`{"events": [{"webhookEventId": "A"}, {"webhookEventId": "B"}]}`,
	} {
		receive(httptest.NewRecorder(), httptest.NewRequestWithContext(context.Background(), http.MethodPost, "/", strings.NewReader(body)))
	}
	// Output:
	// A handled
	// A duplicate
	// B handled
}
