// Package verdict holds what the guard and the tools share to agree on the next call for a key: the
// back-off that delays a rerun, and the surviving processes that prevent one. idem.Record.Predict
// chooses the action.
package verdict
