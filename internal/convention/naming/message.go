package naming

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"
	"time"
)

// This file derives the id of a broker message that has none, and the id without a suffix under
// which an older store has marked that message. Both derivations are formats.

const (
	separator  = "@idem."
	maxIDBytes = 255
	// maxSkew is how far the clock that dated a message may be ahead of the store's.
	maxSkew = time.Minute
)

// MessageID extends a message's place, which a recreated topic reuses, with its timestamp and a checksum. A place too long to extend is returned
// unchanged.
func MessageID(place string, written time.Time, content ...[]byte) string {
	sum := crc32.ChecksumIEEE(binary.BigEndian.AppendUint32(nil, uint32(written.Nanosecond())))
	for _, part := range content {
		sum = crc32.Update(sum, crc32.IEEETable, part)
	}
	if id := fmt.Sprintf("%s%s%d.%08x", place, separator, written.UnixMilli(), sum); len(id) <= maxIDBytes {
		return id
	}
	return place
}

// Message is a parsed result of MessageID.
type Message struct {
	suffix  string
	written time.Time
}

// ParseMessageID reports whether id has the form that MessageID produces.
func ParseMessageID(id string) (Message, bool) {
	name, rest, found := strings.CutLast(id, separator)
	if !found || name == "" {
		return Message{}, false
	}
	digits, sum, _ := strings.Cut(rest, ".")
	millis, err := strconv.ParseInt(digits, 10, 64)
	return Message{id[len(name):], time.UnixMilli(millis)}, err == nil && len(sum) == 8
}

// Former returns a key that contains the message's id, without the suffix of that id. It returns
// other keys unchanged.
func (m Message) Former(key string) string { return strings.ReplaceAll(key, m.suffix, "") }

// Owns reports whether a record that was created under a former key belongs to this message. A record older than the message belongs to
// an earlier topic.
func (m Message) Owns(created time.Time) bool { return !created.Before(m.written.Add(-maxSkew)) }

type contextKey struct{}

// WithMessage returns the context in which to handle the message with this id. Outside such a context the guard never interprets a key.
func WithMessage(ctx context.Context, id string) context.Context {
	if m, ok := ParseMessageID(id); ok {
		return context.WithValue(ctx, contextKey{}, m)
	}
	return ctx
}

// HandledMessage returns the message of a context made by WithMessage, if key contains its id.
func HandledMessage(ctx context.Context, key string) (Message, bool) {
	if !strings.Contains(key, separator) {
		return Message{}, false
	}
	if m, ok := ctx.Value(contextKey{}).(Message); ok && m.Former(key) != key {
		return m, true
	}
	return Message{}, false
}
