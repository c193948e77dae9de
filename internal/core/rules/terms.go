package rules

import "time"

// Terms are what a guard's defaults and a list of options make of a call. The type parameter is
// always idem.Fingerprint.
type Terms[Fingerprint any] struct {
	Kind                          string
	Retention, Wait, Backoff      time.Duration
	Sliding, Force, RerunOnChange bool
	RerunsInterrupted             bool
	// Turn has the period of idem.WithOncePer, and is nil without that.
	Turn *Turn
	// Fingerprint returns what the claim of such a call would store for an input.
	Fingerprint func(input any) (Fingerprint, error)
}
