package rules

import "errors"

// This file marks the errors of the bundled publishers that blame an event.
//
// A relay counts them towards its limit of attempts. They are not idem.Permanent, which parks an
// event immediately, because a receiver can reject every event for a while, as during a deployment.

type eventRejection struct{ error }

// Unwrap returns the publisher's error.
func (m *eventRejection) Unwrap() error { return m.error }

// BlameEvent returns err as a rejection of the event. BlameEvent(nil) is nil.
func BlameEvent(err error) error {
	if err == nil {
		return nil
	}
	return &eventRejection{err}
}

// BlamesEvent reports whether err has the mark.
func BlamesEvent(err error) bool { return errors.As(err, new(*eventRejection)) }
