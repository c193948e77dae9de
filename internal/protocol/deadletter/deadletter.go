// Package deadletter publishes dead letters of any size for brokers that may delete the original message once it is acknowledged.
package deadletter

import (
	"fmt"
	"maps"
	"strconv"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/inbox"
)

// HeaderOffset is the position of a part in the original payload.
const HeaderOffset = "dead-letter-offset"

// ErrPart rejects a part that was republished. Handling it would mark the whole message as handled.
var ErrPart = fmt.Errorf("%w: the message is part of a dead letter; join the parts and remove the header %s", idem.ErrInvalidInput, inbox.HeaderOmitted)

// smallestPart is the size at which the payload no longer explains a rejection.
const smallestPart = 256

// Letter is one message to publish.
type Letter struct {
	Payload []byte
	Headers map[string]string
	// Bare leaves out the headers of the original message.
	Bare bool
}

// New returns the whole dead letter of a message.
func New(id, source string, reason error, payload []byte) Letter {
	return Letter{Payload: payload, Headers: map[string]string{inbox.HeaderID: id, inbox.HeaderSource: source, inbox.HeaderReason: inbox.ReasonText(reason)}}
}

// Publish publishes the letter. If it may be too large, Publish publishes the payload in parts, and then the original headers if they fit.
func (l Letter) Publish(publish func(Letter) error, mayBeTooLarge func(error) bool) error {
	oversized := func(err error) bool { return err != nil && mayBeTooLarge(err) }
	if err := publish(l); !oversized(err) {
		return err
	}
	headers := maps.Clone(l.Headers)
	headers[inbox.HeaderOmitted] = strconv.Itoa(len(l.Payload))
	headers[inbox.HeaderReason] = fmt.Sprintf("%.200s", headers[inbox.HeaderReason])
	for rest, size := l.Payload, len(l.Payload); ; {
		part := Letter{Payload: rest[:min(size, len(rest))], Headers: maps.Clone(headers), Bare: true}
		part.Headers[HeaderOffset] = strconv.Itoa(len(l.Payload) - len(rest))
		err := publish(part)
		if oversized(err) && size > smallestPart {
			size = (size + 1) / 2
			continue
		}
		if err != nil {
			return err
		}
		if rest = rest[len(part.Payload):]; len(rest) == 0 {
			break
		}
	}
	// The broker is available now. The first failure may have been an outage, so the whole letter gets another try.
	for _, last := range []Letter{l, {Headers: headers}} {
		if err := publish(last); !oversized(err) {
			return err
		}
	}
	return nil
}
