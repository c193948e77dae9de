package idemhttp

import (
	"bytes"
	"slices"
	"strings"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/input/fields"
	"github.com/idembolt/idem/internal/protocol"
)

// errSlackProbe is the error for Slack's ssl_check and url_verification. Slack's SDKs answer the first with 200 without
// checking a signature, and many services the second, so an id in either must not be claimed.
var errSlackProbe = &idem.KeyError{Reason: idem.RejectMissing, Detail: "the request is Slack's ssl_check or url_verification, not an event"}

// isSlackField reports whether a key field is one that identifies Slack's events or commands.
func isSlackField(from source) bool {
	if from.origin != inBody || from.batch != nil {
		return false
	}
	first, _, _ := strings.Cut(from.paths[len(from.paths)-1], ".")
	return first == "event_id" || first == "event" || first == "trigger_id"
}

func (k *keyReader) isSlackProbe() bool {
	if doc, err := k.document(); err == nil && isProbeDocument(doc) {
		return true
	}
	return protocol.BodyFormatOf(k.body.plain, "") != protocol.AsJSON && k.mayBeSlackProbe()
}

// mayBeSlackProbe reports whether an SDK that reads the body as a form, decompressed or not, would find a probe.
func (k *keyReader) mayBeSlackProbe() bool {
	if bytes.HasPrefix(k.body.raw, []byte("{")) && protocol.LabeledFormat(k.label()) == protocol.AsJSON {
		return false // the text of a message may look like a form
	}
	return isProbeForm(k.body.raw) || len(codingsOf(k.r.Header)) > 0 && isProbeForm(k.body.plain)
}

func isProbeDocument(doc *fields.Field) bool {
	return slices.Contains(doc.Values("ssl_check"), "1") || slices.Contains(doc.Values("type"), "url_verification")
}

func isProbeForm(data []byte) bool {
	form, err := protocol.ParseForm(string(data))
	if err != nil || len(form.Values("ssl_check")) > 0 {
		return true
	}
	return slices.ContainsFunc(form.Values("payload"), func(text string) bool { // it replaces the form
		doc, err := fields.JSON([]byte(text))
		return err != nil && strings.Contains(text, "ssl_check") || err == nil && isProbeDocument(doc)
	})
}
