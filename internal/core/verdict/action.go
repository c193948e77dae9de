package verdict

// This file names what a call does about a record. idem.Record.Predict decides that for the guard and for every tool.

// Action is what a call with the record's input does. Its values appear in JSON.
type Action string

// The actions.
const (
	Run       Action = "run"       // the record has expired, so the key is new
	Replay    Action = "replay"    // returns the result
	Fail      Action = "fail"      // returns the recorded failure
	Wait      Action = "wait"      // for the running attempt
	Rerun     Action = "rerun"     // starts the next attempt
	Continue  Action = "continue"  // starts the next attempt after the last finished step
	Reconcile Action = "reconcile" // asks for the outcome of the interrupted attempt
	Reject    Action = "reject"    // until an operator resolves the key
)

// Finished reports whether the record holds an outcome.
func (a Action) Finished() bool { return a == Replay || a == Fail }

// Retries reports whether the call starts another attempt on the record.
func (a Action) Retries() bool { return a == Rerun || a == Continue }

// Interrupted reports whether the record's attempt has ended without an outcome to replay.
func (a Action) Interrupted() bool { return a.Retries() || a == Reconcile || a == Reject }

var words = map[Action]string{
	Run:       "runs the work as for a new key",
	Replay:    "replays the result",
	Fail:      "replays the failure",
	Wait:      "waits for the running attempt, or is rejected as in progress",
	Rerun:     "runs the work again",
	Continue:  "continues after the last finished step",
	Reconcile: "reconciles the outcome",
	Reject:    "is rejected",
}

// Words returns the action as words that follow "The next call".
func (a Action) Words() string { return words[a] }
