package idem

import (
	"cmp"
	"time"

	"github.com/idembolt/idem/internal/convention/kind"
	"github.com/idembolt/idem/internal/imported"
	"github.com/idembolt/idem/internal/platform/procid"
	"github.com/idembolt/idem/internal/verdict"
)

// Predict returns what a call with the record's input does about it: "run" if the record has expired, else "replay", "fail" (it
// replays a failure), "wait", "rerun", "continue" (after the last step), "reconcile" or "reject". The guard and idemctl both decide by it.
//
// now is the store's time, or zero for a record that a store has just returned and that is therefore live. running is the result of
// Running. recovery is that of the call's policy, or zero for the policy with which the key was claimed.
func (r *Record) Predict(now time.Time, running bool, recovery RecoveryKind) verdict.Action {
	switch {
	case running:
		return verdict.Wait
	case r.Expired(now):
		return verdict.Run
	case r.State == Failed, r.importedFailure() != "":
		return verdict.Fail
	case r.State == Completed:
		return verdict.Replay
	}
	if recovery == 0 && !StandsForWork(r.BuiltinKind()) { // the first release stored no recovery for a lock
		recovery = RecoveryReconcile
	}
	recovery = cmp.Or(recovery, r.OnInterrupted)
	switch again := r.Resume || recovery == RecoveryRerun; {
	case again && len(r.Steps) > 0:
		return verdict.Continue
	case again:
		return verdict.Rerun
	case recovery == RecoveryReconcile:
		return verdict.Reconcile
	}
	return verdict.Reject
}

// importedFailure returns the failure that an imported response with an error status, such as 402, stands for, or "".
func (r *Record) importedFailure() string {
	if r.State != Completed || !r.Imported() {
		return ""
	}
	return imported.Failure(r.Note)
}

// punctual reports whether a record has no grace period. That protects the clients of a service, not the keys of a process that shares
// the file, as idemctl run and each do. Such a process names itself as the owner.
func punctual(recordKind, owner string) bool {
	if owner == "" {
		return recordKind == kind.EachCommand
	}
	_, err := procid.Parse(procid.OfOwner(owner))
	return err == nil
}
