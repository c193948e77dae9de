package stored

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/convention/naming"
	"github.com/idembolt/idem/internal/convention/note"
)

// derivedKeys returns the cases whose keys or fingerprints come from fields, imports or positions.
func derivedKeys() Cases {
	const (
		event = `{"id":"evt_1","data":{"a:b":"x:y%","n":1.0,"cents":1999},"sent":"NOW"}`
		form  = "id=a+b%3A&cents=1999&sent=NOW"
		xml   = `<xml><id><![CDATA[42]]></id><pay cur="eur"><cents>1999</cents></pay><sent>NOW</sent></xml>`
	)
	byID, unsent := idemhttp.KeyFields("id"), idemhttp.IgnoreFields("sent", "query:sent")
	withID := func(id string) request { return request{media: jsonType, body: strings.Replace(event, "evt_1", id, 1)} }
	return Cases{
		"webhook-json":      webhook(withID("evt_1"), byID, unsent),
		"webhook-whole":     webhook(withID("whole"), byID),
		"webhook-compared":  webhook(withID("compared"), byID, idemhttp.CompareFields("data.cents", "absent")),
		"webhook-unchecked": webhook(withID("unchecked"), byID, idemhttp.CompareFields()),
		"webhook-joined":    webhook(withID("joined"), idemhttp.KeyFields("id", "data.a:b", "data.n", "header:Content-Type"), unsent),
		"webhook-long":      webhook(withID(strings.Repeat("long", 70)), byID, unsent),
		"webhook-control":   webhook(withID(`a\nb`), byID, unsent),
		"webhook-hash-like": webhook(withID("sha256:1"), byID, unsent),
		"webhook-form":      webhook(request{media: formType, body: form}, byID, unsent),
		"webhook-xml":       webhook(request{media: "text/xml", body: xml}, byID, unsent),
		"webhook-latin1": webhook(request{media: "text/xml", body: strings.Replace(xml, "42", "\xe9", 1)},
			byID, idemhttp.CompareFields("pay.cents")),
		"webhook-query": webhook(request{method: http.MethodGet, target: "/hook?order=7&cents=1999&sent=NOW"},
			idemhttp.Methods(http.MethodGet), idemhttp.KeyFields("query:order"), unsent),
		"webhook-rejected":          webhook(request{target: "/hook?status=400", media: formType, body: "id=rejected"}, byID),
		"webhook-no-compared-field": webhook(withID("none"), byID, unsent, idemhttp.CompareFields("absent")),
		"webhook-compared-query": webhook(request{target: "/hook?cents=1999", media: formType, body: "id=query&sent=NOW"},
			byID, idemhttp.CompareFields("id")),
		"webhook-batch": webhook(request{media: jsonType, body: `{"events":[{"id":"a:b"},{"id":2}],"cents":1999,"sent":"NOW"}`},
			idemhttp.KeyFields("events[*].id"), unsent),

		"fields-compared": fields(idem.WithCompareFields("data.cents", "absent")),
		"fields-ignored":  fields(idem.WithIgnoreFields("sent")),

		"imported-body":    importedKey(idem.Completed, 201, `"kept"`),
		"imported-no-body": importedKey(idem.Completed, 204, ""),
		"imported-failed":  importedKey(idem.Failed, 402, `"declined"`),
		"imported-unknown": importedKey(idem.Interrupted, 0, ""),

		"message-id": func(r *Run) {
			r.Key.ID = naming.MessageID("orders/3/17", time.Unix(1e9, 123456789), []byte("key"), []byte("value"))
			input(1)(r)
		},
	}
}

func webhook(q request, opts ...idemhttp.Option) func(*Run) {
	return func(r *Run) { q.redeliver(r, protect(r, append(opts, idemhttp.Webhook(nil))...)) }
}

func fields(choice idem.CallOption) func(*Run) {
	return func(r *Run) {
		for _, in := range []string{`{"data":{"cents":1999},"sent":1}`, `{"sent":2,"data":{"cents":1999.0}}`, `{"data":{"cents":5},"sent":1}`} {
			res, err := idem.Do(r.Context(), r.Guard, r.Key, json.RawMessage(in),
				func(ctx context.Context, _ *idem.Attempt) (string, error) { return r.work(ctx) }, choice)
			r.Observe(res.Value, res.Replayed, err)
		}
	}
}

// importedKey stores a record as idemctl import does, and meets it with a request and a call.
func importedKey(state idem.State, status int, body string) func(*Run) {
	return func(r *Run) {
		r.Key.Scope = "shop"
		if r.Writing {
			now := idem.StoreNow(r.Guard.Store())
			rec := idem.Record{
				Key: r.Key, State: state, Kind: kind.Imported, Attempt: 1, Note: note.Imported(status),
				CreatedAt: now, StartedAt: now, UpdatedAt: now, ExpiresAt: now.Add(30 * 24 * time.Hour),
			}
			if body != "" {
				rec.Value = []byte(body)
			}
			_, err := r.Guard.Store().Create(r.Context(), rec)
			Check(r.T, err)
		}
		r.Observe(summary(request{}.send(r, protect(r), "shop.test")))
		if state != idem.Completed || body != "" {
			input("any", "other")(r)
		}
	}
}
