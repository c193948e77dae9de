package proxy

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/idembolt/idem/internal/protocol"
)

// tolerance is how far a signed timestamp may be from the clock, as in the senders' SDKs.
const tolerance = 5 * time.Minute

// scheme describes how a sender signs the raw body with HMAC-SHA256.
type scheme struct {
	header    string // holds the signatures
	separator string // between the header's items; "" if it has only one
	label     string // begins an item that is a signature
	decode    func(signature string) ([]byte, error)
	key       func(secret string) ([]byte, error)

	timeHeader string // holds a timestamp in Unix seconds; "" if the sender signs none
	timeLabel  string // begins the item that is the timestamp
	idHeader   string // holds an id that is signed
	// preamble returns what is signed before the body. It is nil if the sender signs no timestamp.
	preamble func(id, timestamp string) string
}

func schemes() map[string]scheme {
	fromHex, fromBase64 := hex.DecodeString, base64.StdEncoding.DecodeString
	return map[string]scheme{
		"github":  {header: "X-Hub-Signature-256", label: "sha256=", decode: fromHex, key: plainKey},
		"shopify": {header: "X-Shopify-Hmac-Sha256", decode: fromBase64, key: tokenKey},
		"slack": {
			header: "X-Slack-Signature", label: "v0=", decode: fromHex, key: tokenKey,
			timeHeader: "X-Slack-Request-Timestamp", preamble: func(_, t string) string { return "v0:" + t + ":" },
		},
		"standard-webhooks": {
			header: "Webhook-Signature", separator: " ", label: "v1,", decode: fromBase64, key: base64Key,
			timeHeader: "Webhook-Timestamp", idHeader: "Webhook-Id", preamble: func(id, t string) string { return id + "." + t + "." },
		},
		"stripe": {
			header: "Stripe-Signature", separator: ",", label: "v1=", decode: fromHex, key: stripeKey,
			timeHeader: "Stripe-Signature", timeLabel: "t=", preamble: func(_, t string) string { return t + "." },
		},
	}
}

const secretPrefix = "whsec_"

func plainKey(secret string) ([]byte, error) { return []byte(secret), nil }

var token = lazyRegexp(`^[\w+/=-]+$`)

// tokenKey is plainKey for a secret that the sender generates.
func tokenKey(secret string) ([]byte, error) {
	if !token().MatchString(secret) || strings.Count(secret, secretPrefix) > 1 {
		return nil, errors.New("is not a single secret: write each on a separate line, without commas or backslashes")
	}
	return []byte(secret), nil
}

func stripeKey(secret string) ([]byte, error) {
	if !strings.HasPrefix(secret, secretPrefix) || secret == secretPrefix {
		return nil, errors.New("is not a signing secret: copy the endpoint's secret, which begins with whsec_")
	}
	return tokenKey(secret)
}

func base64Key(secret string) ([]byte, error) {
	key, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(strings.TrimPrefix(secret, secretPrefix), "="))
	if err != nil || len(key) == 0 {
		return nil, errors.New("is not a signing secret: want one base64 secret per line, with or without whsec_ before it")
	}
	return key, nil
}

// headerLines returns a header under its name or its equivalent. It returns nil if the two differ, because the service or
// the route's key might read the one that was not verified.
func headerLines(h http.Header, name string) []string {
	other := protocol.EquivalentHeader(name)
	if other == "" {
		return h[name]
	}
	switch own, aliased := h[name], h[other]; {
	case own == nil:
		return aliased
	case aliased == nil, slices.Equal(own, aliased):
		return own
	}
	return nil
}

// unsigned is the rejection of a request whose headers cannot be read.
func (s *scheme) unsigned() *rejection {
	names := slices.DeleteFunc(slices.Compact([]string{s.header, s.timeHeader, s.idHeader}), func(name string) bool { return name == "" })
	want := strings.Join(names, ", ")
	switch other := protocol.EquivalentHeader(s.header); {
	case other == "":
	case len(names) == 1:
		want += " or " + other
	default:
		first, _, _ := strings.Cut(other, "-")
		want += ", or their " + first + "- equivalents"
	}
	return newRejection(http.StatusUnauthorized, "urn:idem:problem:signature-missing", "Signature missing",
		"A signature header is missing, repeated or malformed. The route requires "+want+".")
}

// items returns the items of a header that begin with label, without it. A repeated header has none, because the service
// might read another line than the one that was verified.
func (s *scheme) items(h http.Header, name, label string) []string {
	items := headerLines(h, name)
	if len(items) != 1 {
		return nil
	}
	if s.separator != "" && name == s.header {
		items = strings.Split(items[0], s.separator)
	}
	var found []string
	for _, item := range items {
		if value, ok := strings.CutPrefix(item, label); ok && value != "" {
			found = append(found, value)
		}
	}
	return found
}

// signed is what the headers of a request assert about its body.
type signed struct {
	preamble   string
	signatures [][]byte
}

// read returns a rejection if no body could make the headers valid.
func (s *scheme) read(h http.Header, now time.Time) (signed, *rejection) {
	items := s.items(h, s.header, s.label)
	if len(items) == 0 {
		return signed{}, s.unsigned()
	}
	preamble, why := s.readPreamble(h, now)
	c := signed{preamble: preamble}
	for _, item := range items {
		if signature, err := s.decode(item); err == nil && len(signature) == sha256.Size {
			c.signatures = append(c.signatures, signature)
		}
	}
	return c, why
}

func (s *scheme) readPreamble(h http.Header, now time.Time) (string, *rejection) {
	if s.preamble == nil {
		return "", nil
	}
	times, ids := s.items(h, s.timeHeader, s.timeLabel), []string{""}
	if s.idHeader != "" {
		ids = s.items(h, s.idHeader, "")
	}
	if len(times) != 1 || len(ids) != 1 {
		return "", s.unsigned()
	}
	seconds, err := strconv.ParseInt(times[0], 10, 64)
	if err != nil {
		return "", s.unsigned()
	}
	if seconds < now.Add(-tolerance).Unix() || seconds > now.Add(tolerance).Unix() {
		return "", stale
	}
	return s.preamble(ids[0], times[0]), nil
}

// check returns nil if any signature was made with any key. Each comparison takes constant time.
func (c signed) check(keys [][]byte, body *heldBody) *rejection {
	for _, key := range keys {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(c.preamble))
		if _, err := io.Copy(mac, body.reader()); err != nil {
			return noSpace
		}
		want := mac.Sum(nil)
		for _, got := range c.signatures {
			if hmac.Equal(got, want) {
				return nil
			}
		}
	}
	return wronglySigned
}
