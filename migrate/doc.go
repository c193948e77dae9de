// Package migrate moves the records of package idem from one store to another, such as from a file to PostgreSQL, while any number
// of processes go on working. docs/moving.md goes through it step by step.
//
//	store, err := migrate.Move(ctx, old, new) // in every process: the old store decides
//	guard, err := idem.Start(store)
//	...
//	err = store.Switch(ctx)    // when all processes do so: the new store decides
//	err = store.Copy(ctx, nil) // then the old one is empty, and not needed any more
//
// # What holds
//
//   - Nothing runs twice, and no result is lost, whichever processes have heard of the switch, and whenever one of them or a call of a
//     store fails. A function that is cut off is reported as interrupted, as always.
//   - Functions that run during the switch go on, and record their results in the new store.
//   - What was removed does not come back, and fencing numbers go on rising.
//   - Nobody has to wait, and no clock plays a part, but that those of the stores may be one second apart at the switch.
//
// One condition: at the switch every process that uses the old store must do so through a [Store]. A guard on the old store alone finds out
// before that, and refuses to run anything with [idem.ErrElsewhere]; so does one that is made later, such as in a service that went back
// to its last release. What works on the old store without a guard notices nothing: [Store.Copy] finds what it writes, not in time.
//
// # What it costs
//
// One more read of the old store for each call until everything has moved. A record that moves costs two writes of the new store and one
// of the old one.
//
// # Why it holds
//
// One store decides at a time. Which one is said by a record in the old store, which all processes read. Four rules
// make one store of the two:
//
//   - A call of the old store counts if that still decides afterwards. Otherwise the new one is asked what has become of it.
//   - Before the new store does anything to a key, the record of the old one moves there. First a place is taken for it, then it is read, and it
//     is put only in that place, so that no copy arrives late. The one that was moved is removed.
//   - The versions of the new store begin above all of the old one.
//   - Copying ends when nothing is left, and no place either.
//
// They are checked on a model, see TestModel: the code of this package over two small stores, with two processes that run functions and purge
// their results in every order of their calls, while one of them switches and copies, calls fail before or after they are done, and a process
// crashes and starts again. TestTortureModel has longer scenarios. Without any one of the
// rules it finds a function that runs twice, a fence that goes back, or a record that should not be there.
package migrate
