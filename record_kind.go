package idem

import (
	"slices"
	"strings"

	"github.com/idembolt/idem/internal/convention/kind"
)

// BuiltinKind returns Kind if the record was written by the package of this module that uses that kind, and "func"
// otherwise. An application's key is therefore never mistaken for a lock, a token or a chunk, whatever WithKind named it.
// Pass the result to StandsForWork and IsPart.
func (r *Record) BuiltinKind() string {
	e, builtin := kind.Lookup(r.Kind)
	switch {
	case e.Direct:
		builtin = !r.claimed()
	case e.Input != nil:
		for _, name := range e.Input {
			builtin = builtin && slices.ContainsFunc(r.Fingerprint.parts, func(p partSum) bool { return p.name == name })
		}
	case e.Scope != "":
		builtin = strings.HasPrefix(r.Key.Scope, e.Scope)
	case r.Kind == kind.Lock: // an attempt without input, steps or result, whose successor reconciles
		builtin = r.Fingerprint.IsZero() && len(r.Steps) == 0 && r.unfinished() &&
			(r.OnInterrupted == RecoveryReconcile || r.OnInterrupted == 0)
	}
	if !builtin {
		return kind.Func
	}
	return r.Kind
}

// claimed reports whether an attempt wrote the record. The first release stored no recovery, so only its unfinished
// attempts can be recognized: a consumed token has an owner, too.
func (r *Record) claimed() bool { return r.OnInterrupted != 0 || r.Owner != "" && r.unfinished() }

func (r *Record) unfinished() bool { return r.State == Processing || r.State == Interrupted }

// isLock reports whether the call takes a lock of package lock.
func (c *call) isLock() bool {
	claim := Record{Kind: c.kind, State: Processing, Fingerprint: c.fp, OnInterrupted: c.policy.OnInterrupted.Kind()}
	return claim.BuiltinKind() == kind.Lock
}

// StandsForWork reports whether records of a kind are those of functions that run, so that it can
// be unknown whether their work was done. Packages of this module keep other things in records
// too, such as locks, tokens and the states of objects. To classify a record, pass its BuiltinKind.
func StandsForWork(name string) bool {
	role := kind.Of(name).Role
	return role != kind.Data && role != kind.Part
}

// IsPart reports whether records of a kind hold a part of the value of another record, which
// they come and go with: that of a response, or of what a command has printed. To classify a record, pass its BuiltinKind.
func IsPart(name string) bool { return kind.Of(name).Role == kind.Part }
