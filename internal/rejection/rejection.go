// Package rejection marks the errors of the bundled publishers that blame an event.
//
// A relay counts them towards its limit of attempts. They are not idem.Permanent, which parks an
// event immediately, because a receiver can reject every event for a while, as during a deployment.
package rejection

import "errors"

type marked struct{ error }

// Unwrap returns the publisher's error.
func (m *marked) Unwrap() error { return m.error }

// Mark returns err as a rejection of the event. Mark(nil) is nil.
func Mark(err error) error {
	if err == nil {
		return nil
	}
	return &marked{err}
}

// Is reports whether err has the mark.
func Is(err error) bool { return errors.As(err, new(*marked)) }
