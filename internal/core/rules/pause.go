package rules

// Pause is the error with which a batch ends an attempt that has done nothing, and whose item is
// not to blame. The key returns to its earlier state, except that it keeps its finished steps.
type Pause struct{ Err error }

// Error returns the text of the function's error.
func (p *Pause) Error() string { return p.Err.Error() }

// Unwrap returns the function's error.
func (p *Pause) Unwrap() error { return p.Err }
