package idem

// WithRerunOnChange makes a call whose input differs replace a completed or failed record by a new run, instead of
// returning a *MismatchError. Only the latest input is remembered: changing it back runs the function again. A call that
// finds other input follows the rules of WithForce.
//
// As a guard's default, it does not apply to calls that set another kind with WithKind, as idemhttp and the other adapters do.
func WithRerunOnChange() CallOption {
	return callOption(func(c *callSettings) { c.rerunOnChange = true })
}

// WithForce makes a call replace a completed or failed record by a new run, whatever its input. Pass it to Func or Do;
// a guard rejects it as a default.
//
// It does not override an unfinished attempt. A running one gives *InProgressError; with WithWait the call waits and then
// runs its own function, so concurrent forced calls run one after another, once each. An interrupted one is left to the
// policy. Finished steps are resumed only with the input that they ran for: other input is a *MismatchError. A record of
// another kind (see WithKind) is never replaced.
//
// The old result is gone once the new run begins, even if that run fails. The exception is this package's DoTx, if it
// commits nothing. The marker of idemsql.DoTx is never replaced: use idemsql.Forget.
func WithForce() CallOption { return callOption(func(c *callSettings) { c.force = true }) }

// WithKeepFailure makes an error that releases the key leave its message and the returned value in the record, where
// idemctl ls and get show them until the next run or the end of the retention. The record is Interrupted with Resume set,
// and needs no operator.
//
// The next call with this option runs as if the key were new, whatever its input, unless steps have finished. A call without it
// also runs if its input is the same, and otherwise gets a *MismatchError. As a guard's default, it applies like WithRerunOnChange.
func WithKeepFailure() CallOption {
	return callOption(func(c *callSettings) { c.keepFailure = true })
}

// supersedes reports whether the call ignores the input of rec, and replaces rec once it has ended.
func (c *call) supersedes(rec *Record, changed bool) bool {
	if rec.Kind != c.kind && !rec.Imported() {
		return false
	}
	return c.force || c.rerunOnChange && changed || c.keepFailure && rec.released() ||
		c.rules.Supersedes != nil && c.rules.Supersedes(*rec, changed)
}
