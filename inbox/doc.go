// Package inbox handles a message once, however often the broker delivers it.
//
// Brokers deliver at least once. The handler's effect is written by a transaction
// of the store's file, and the mark that the message was handled commits with it:
//
//	billing, err := inbox.New(guard, "billing")
//	...
//	outcome, err := billing.Handle(ctx, msg.ID, func(ctx context.Context, tx *idem.Tx) error {
//		return tx.Bucket("balances").Put(account, balance)
//	})
//
// Use it where the effect is in buckets of the store's file. A handler that works
// elsewhere, by calling another service, can take part in no transaction: use
// idem.Do, which knows of outcomes that nobody knows. To hand on events that follow
// from the message, append them to an outbox in the same transaction: if a publish
// fails after the commit, the redelivery is a duplicate and the event is lost.
//
// # Sources
//
// A source names one handler, not a topic. If billing and shipping share a source,
// whichever comes second takes the message for a duplicate and skips it. Replicas of
// one handler must share its source. An existing handler must keep its name, because
// under a new one it forgets its messages and handles their redeliveries again.
//
// # What to tell the broker
//
//   - nil, with [Handled] or [Duplicate]: acknowledge.
//   - [ErrBusy]: the message is being handled by another delivery. Do not
//     acknowledge, have it delivered again later.
//   - *idem.FailedError: handled before, and it failed for good; see idem.Permanent.
//     Acknowledge, or move it to the dead letters.
//   - *idem.MismatchError: another content was handled under this id, see
//     [WithContent]. Two messages share an id: move it to the dead letters.
//   - idem.ErrInterrupted: the handler said idem.Unknown, because it did something
//     outside of its transaction. The policy of the guard says what a redelivery
//     gets.
//   - idem.ErrInvalidKey: the id is empty, too long or no text, see [ID].
//   - any other error is the handler's or the store's. Nothing was kept, so a
//     redelivery runs the handler again.
//
// An error can also match those of a guarded call within the handler. [IsFinal] reports which
// messages belong among the dead letters. An inner call's failure, mismatch, invalid key or invalid
// input is final too, unless the handler marks it with idem.Retryable.
//
// Modules idemnats and idemkafka do so for NATS JetStream and Kafka, idemwatermill
// for what Watermill speaks to. [Consumer] is for adapters of other brokers.
//
// If the handler panics nothing was kept either, and the panic goes on.
//
// # What holds
//
// Of all deliveries of an id within the retention, the effect of exactly one is
// kept, or of none while the handler fails. After a crash there is the effect and
// the mark or neither. The handler itself may run more often, see idem.Tx.
//
// The retention is the window: a message that comes again after it is handled
// again. It must be longer than the broker may redeliver, dead letters that a
// person puts back included.
//
// The same holds for a handler that uses idem.Do, whose default retention in a service is 24 hours.
// A dead letter that is replayed after that retention, or after a purge of its key, runs
// its finished steps again. Choose a retention that covers the replay.
//
// # Costs
//
// A message takes one commit of the file, shared with what else commits at that
// time; a duplicate takes none, and most take no disk access. Each handled message
// keeps a record until the retention has passed, which a Janitor removes.
//
// # In the file
//
// Records of kind "inbox" under the key inbox:SOURCE/ID, without a value worth
// reading.
package inbox
