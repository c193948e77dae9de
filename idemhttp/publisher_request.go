package idemhttp

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"github.com/idembolt/idem/internal/protocol"
	"github.com/idembolt/idem/outbox"
)

// shortestSecret keeps a path or a header such as "/" or "1" from garbling the text of errors.
const shortestSecret = 6

// connectionHeaders belong to net/http.
var connectionHeaders = []string{"Connection", "Host", "Transfer-Encoding", "Upgrade"}

// eventTarget builds the requests of a publisher.
type eventTarget struct {
	url     string
	header  http.Header
	secrets []string // the parts of both that may be credentials

	loopback bool // no captive portal can answer
}

func newEventTarget(address string, header http.Header) (*eventTarget, error) {
	u, err := url.Parse(address) // its error would quote the address
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, errors.New("the publisher needs a URL such as https://example.com/events")
	}
	if u.User != nil {
		return nil, errors.New("the publisher's URL has a user: put an Authorization header into Header instead")
	}
	t := &eventTarget{url: address, header: http.Header{}, secrets: []string{u.RawQuery, u.EscapedPath()}}
	ip, _ := netip.ParseAddr(u.Hostname()) // a name gives the zero Addr
	t.loopback = ip.IsLoopback() || strings.EqualFold(u.Hostname(), "localhost")
	for name, values := range header {
		if strings.EqualFold(name, HeaderKey) || strings.EqualFold(name, "id") {
			return nil, fmt.Errorf("the header %q identifies each event: remove it from Header", name)
		}
		if err := addEventHeader(t.header, name, strings.Join(values, ", ")); err != nil {
			return nil, err
		}
		t.secrets = append(t.secrets, strings.Fields(strings.Join(values, " "))...)
	}
	return t, nil
}

func (t *eventTarget) request(ctx context.Context, e outbox.Event) (*http.Request, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, t.url, bytes.NewReader(e.Payload))
	if err != nil {
		return nil, t.conceal(err)
	}
	for name, value := range e.MessageHeaders() {
		if err := addEventHeader(req.Header, name, value); err != nil {
			return nil, err
		}
	}
	maps.Copy(req.Header, t.header.Clone())
	if req.Header.Get("Content-Type") == "" && json.Valid(e.Payload) {
		req.Header.Set("Content-Type", "application/json")
	}
	req.Header.Set(HeaderKey, eventKey(e.ID))
	return req, nil
}

// eventKey returns the Idempotency-Key for an event's ID. Receivers store it, so it is a format:
// see docs/format.md.
func eventKey(id string) string {
	switch {
	case protocol.ValidateKey(id) != nil:
		return protocol.DerivedKey(id, "outbox")
	case protocol.IsToken(id):
		return id
	}
	return protocol.QuoteKey(id)
}

// addEventHeader rejects what net/http would change, or would report like a network error.
func addEventHeader(h http.Header, name, value string) error {
	switch {
	case !protocol.IsToken(name): // it may be a whole line, including a credential
		return errors.New("the name of a header has a character that HTTP does not allow, such as a space or a colon")
	case slices.Contains(connectionHeaders, http.CanonicalHeaderKey(name)):
		return fmt.Errorf("the header %q is reserved for the HTTP connection", name)
	case h.Values(name) != nil:
		return fmt.Errorf("the header %q occurs twice, because HTTP ignores the case of names", name)
	case strings.ContainsFunc(value, unicode.IsControl), strings.Trim(value, " ") != value:
		return fmt.Errorf("the header %q has a control character or surrounding spaces, which HTTP cannot carry", name)
	}
	h.Set(name, value)
	return nil
}

// conceal removes credentials from an error. A custom transport may quote the request, and
// net/http quotes a malformed answer, which may echo it.
func (t *eventTarget) conceal(err error) error {
	for _, secret := range t.secrets {
		if len(secret) >= shortestSecret && strings.Contains(err.Error(), secret) {
			err = errors.New(strings.ReplaceAll(err.Error(), secret, "[concealed]"))
		}
	}
	return err
}
