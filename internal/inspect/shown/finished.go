package shown

import (
	"github.com/idembolt/idem"
	"github.com/idembolt/idem/internal/convention/kind"
)

// StartsOver accompanies every offer to delete a failure for which FailedCall is true. Such a
// record has dropped its steps, so the warning cannot depend on them.
const StartsOver = "A retry starts over and repeats whatever the failed attempt did, including its finished steps."

// FailedCall is GivenUp for the keys of programs and services. Their failures, such as a declined
// card, are routine, so only the view of a single record offers a retry.
func FailedCall(rec *idem.Record) bool {
	_, resolved := rec.Settled()
	builtin := rec.BuiltinKind()
	return rec.State == idem.Failed && !resolved && kind.IsKey(builtin) && builtin != kind.Run
}

// WithoutResult is what a duplicate learns from a completed record whose result was not kept.
const WithoutResult = "that the work was done, without its result"

// IfNotKept returns sentences that state what a duplicate gets if the record is completed without
// its result.
func IfNotKept(rec *idem.Record) string {
	const learn, fails = "Duplicates learn " + WithoutResult + ".", " A caller that expects the result gets an error"
	switch builtin := rec.BuiltinKind(); {
	case builtin == kind.Run, builtin == kind.Inbox:
		return learn
	case builtin == kind.HTTP, rec.Imported():
		return learn + fails + ", but a webhook route answers with an empty 200."
	}
	return learn + fails + "."
}
