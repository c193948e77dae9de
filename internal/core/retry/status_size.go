package retry

import (
	"errors"
	"slices"
	"strings"
)

// This file recognizes an answer of gRPC or Connect that exceeded a size limit. Quotas use the same
// code, RESOURCE_EXHAUSTED, so only the message tells them apart. The tests of idemgrpc and
// idemconnect check these texts against the libraries.

// receiveLimits occur in the errors for a message that was too large to receive. A server rejects a
// large request in the same words, which then counts as a lost answer too.
var receiveLimits = []string{
	"received message larger than max", // gRPC
	"after decompression larger than max",
	"is larger than configured max", // Connect
	"message too big: ",             // Connect over WebSocket
}

// These texts occur in the errors for a message that was too large to send. A server reports that
// after the work, and a client before it.
const (
	grpcSendLimit    = "trying to send message larger than max"
	connectSendLimit = "exceeds sendMaxBytes"
)

// ErrAnswerTooLarge is what a client's interceptor makes a status match if it has seen that the
// server, and not the client, reported a send limit.
var ErrAnswerTooLarge = errors.New("the answer exceeds the server's send limit")

// IsSendLimit reports whether a status describes a message that was too large to send.
func IsSendLimit(code uint32, message string) bool {
	return code == codeResourceExhausted &&
		(strings.Contains(message, grpcSendLimit) || strings.Contains(message, connectSendLimit))
}

// reportsLargeAnswer reports whether the message of a RESOURCE_EXHAUSTED describes an answer.
// ownLimit is the text with which the client itself may have rejected the request.
func reportsLargeAnswer(message, ownLimit string) bool {
	occurs := func(text string) bool { return text != ownLimit && strings.Contains(message, text) }
	return slices.ContainsFunc(receiveLimits, occurs) || occurs(grpcSendLimit) || occurs(connectSendLimit)
}

// AnswerTooLarge reports whether err, or an error within it, is the status of an answer that
// exceeded a size limit.
func AnswerTooLarge(err error) bool {
	if err == nil {
		return false
	}
	if statusOf(err).tooLarge {
		return true
	}
	if joined, ok := err.(interface{ Unwrap() []error }); ok { //nolint:errorlint // one link at a time
		return slices.ContainsFunc(joined.Unwrap(), AnswerTooLarge)
	}
	return AnswerTooLarge(errors.Unwrap(err))
}
