package proxy

import (
	"errors"
	"fmt"
	"strings"

	"github.com/idembolt/idem/idemhttp"
	"github.com/idembolt/idem/internal/human"
	"github.com/idembolt/idem/internal/input/fields"
	"github.com/idembolt/idem/internal/protocol"
)

// webhook is how a route recognizes that the service has handled an event.
type webhook struct {
	on           bool
	body         string   // "" means any
	field, value string   // of the response body; "" means none
	keyNames     []string // of key-fields
}

func webhookSettings() []setting[Route] {
	return []setting[Route]{
		{"key-fields", func(r *Route, v string) error {
			r.keyFields, r.webhook.keyNames = true, human.SplitList(v)
			return r.use(idemhttp.KeyFields(r.webhook.keyNames...))
		}},
		{"compare-fields", func(r *Route, v string) error {
			switch word, _ := human.MatchWord(v, "all", "true", "yes", "on", "none"); word {
			case "all", "true", "yes", "on":
				r.compareAll = true
				return nil
			case "none":
				r.compareNone = true
				return r.use(idemhttp.CompareFields())
			}
			return r.use(idemhttp.CompareFields(human.SplitList(v)...))
		}},
		{"ignore-fields", func(r *Route, v string) error { return r.use(idemhttp.IgnoreFields(human.SplitList(v)...)) }},
		{"webhook", func(r *Route, v string) (err error) {
			r.webhook.on, err = boolean(v)
			r.notWebhook = err == nil && !r.webhook.on
			return err
		}},
		{"success-body", func(r *Route, v string) error { r.webhook.body = v; return nil }},
		{"success-field", func(r *Route, v string) error { return r.webhook.setField(v) }},
	}
}

func (w *webhook) setField(text string) error {
	name, value, _ := strings.Cut(text, "=")
	w.field, w.value = strings.TrimSpace(name), strings.TrimSpace(value)
	if w.field == "" || w.value == "" || strings.Contains(text, ",") {
		return fmt.Errorf("%q is not one field with its value: write return_code=SUCCESS", text)
	}
	_, err := fields.Spell(w.field)
	return err
}

func (w *webhook) option() idemhttp.Option {
	if w.body == "" && w.field == "" {
		return idemhttp.Webhook(nil) // with a function, a 2xx whose body cannot be decoded is an unknown outcome
	}
	return idemhttp.Webhook(w.succeeded)
}

func (w *webhook) succeeded(status int, body []byte) bool {
	if status < 200 || status > 299 {
		return false
	}
	if w.field == "" {
		return sameText(string(body), w.body)
	}
	document, err := protocol.ParseBodyLeniently(body, "")
	if err != nil {
		return false
	}
	paths, _ := fields.Spell(w.field) // setField has checked it
	value, err := paths.Text(document)
	return err == nil && sameText(value, w.value)
}

// sameText ignores case and what frameworks add around a string: a success that is mistaken for a
// failure would be handled again.
func sameText(a, b string) bool {
	const padding = " \t\r\n\"\ufeff"
	return strings.EqualFold(strings.Trim(a, padding), strings.Trim(b, padding))
}

// checkSettings rejects combinations in which a setting would have no effect.
func (r *Route) checkSettings() error {
	switch w := r.webhook; {
	case r.verified() && r.notWebhook:
		return errors.New("a route with signature is a webhook, so that a failed delivery can be retried: remove the setting webhook")
	case r.keyFields && r.keyHeader != "":
		return fmt.Errorf("key-fields replaces key-header: to use both, add header:%s to key-fields", r.keyHeader)
	case w.on && r.freeOn:
		return errors.New("a webhook releases the key after every rejection: remove free-on")
	case w.body != "" && w.field != "":
		return errors.New("success-body and success-field are alternatives: remove one")
	case !w.on && w.body+w.field != "":
		return errors.New("success-body and success-field apply only to webhooks: set webhook to true")
	}
	return nil
}
