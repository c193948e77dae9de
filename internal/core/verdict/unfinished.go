package verdict

// Unfinished wraps the error of work that stopped and may run again, if that error reports the outcome of an inner call. A consumer
// would otherwise take it for the outcome of its message.
type Unfinished struct{ Err error }

func (u *Unfinished) Error() string { return u.Err.Error() }

// Unwrap returns the function's error.
func (u *Unfinished) Unwrap() error { return u.Err }
