package idem

// Action is what a call does about the record of its key: see Guard.Predict. Its values appear in
// JSON.
type Action string

// The actions of a call.
const (
	ActionRun       Action = "run"       // runs the function as for a new key
	ActionReplay    Action = "replay"    // returns the result
	ActionFail      Action = "fail"      // returns the recorded failure
	ActionWait      Action = "wait"      // waits for the running attempt, or returns ErrInProgress; see also WithBackoff
	ActionRerun     Action = "rerun"     // runs the function again
	ActionContinue  Action = "continue"  // starts the next attempt after the last finished step
	ActionReconcile Action = "reconcile" // asks for the outcome of the interrupted attempt
	ActionReject    Action = "reject"    // returns ErrInterrupted until an operator resolves the key, or a mismatch
)

// Finished reports whether the call replays an outcome.
func (a Action) Finished() bool { return a == ActionReplay || a == ActionFail }

// Retries reports whether the call starts another attempt on the record.
func (a Action) Retries() bool { return a == ActionRerun || a == ActionContinue }

// Interrupted reports whether the work cannot run again until the unknown outcome of the last
// attempt is resolved, by a ReconcileFunc or an operator. It is false if the call simply retries:
// see Status.Outcome for how such an attempt ended.
func (a Action) Interrupted() bool { return a == ActionReconcile || a == ActionReject }

// unfinished reports whether the call finds an attempt that has ended without an outcome to replay.
func (a Action) unfinished() bool { return a.Retries() || a.Interrupted() }
