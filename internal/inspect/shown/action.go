package shown

import "github.com/idembolt/idem"

var actionWords = map[idem.Action]string{
	idem.ActionRun:       "runs the work as for a new key",
	idem.ActionReplay:    "replays the result",
	idem.ActionFail:      "replays the failure",
	idem.ActionWait:      "waits for the running attempt, or is rejected as in progress",
	idem.ActionRerun:     "runs the work again",
	idem.ActionContinue:  "continues after the last finished step",
	idem.ActionReconcile: "reconciles the outcome",
	idem.ActionReject:    "is rejected",
}

// ActionWords returns an action as words that follow "The next call".
func ActionWords(a idem.Action) string { return actionWords[a] }
