package inbox

import (
	"strings"
	"unicode"

	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/human"
)

// Headers of the dead letters that adapters publish.
const (
	// HeaderID has the message's id. Consumers take it before any other, so that a dead letter that is put back is the same message: who
	// has handled it does not do so again.
	HeaderID = "dead-letter-id"
	// HeaderReason says why the message could not be handled, see ReasonText.
	HeaderReason = "dead-letter-reason"
	// HeaderSource says where the message was.
	HeaderSource = "dead-letter-source"
	// HeaderOmitted marks a dead letter whose message was too large to copy, and holds the payload's size in bytes. The message remains at
	// HeaderSource. Consumers reject such a letter if it is put back.
	HeaderOmitted = "dead-letter-omitted"
)

const maxReasonBytes = 1 << 10

// ReasonText returns what an error says as one line of at most 1 KiB, for a header. It keeps only
// the scheme and host of a URL.
func ReasonText(reason error) string {
	text := strings.ToValidUTF8(human.MaskURLs(idem.Internal.WithoutLabel(reason)), "")
	text = strings.Join(strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }), " ")
	if len(text) > maxReasonBytes {
		text = strings.ToValidUTF8(text[:maxReasonBytes], "")
	}
	return text
}
