// Package tiered puts a fast store in front of one that has the last word: Redis before PostgreSQL, or memory before
// anything that is asked over a network.
//
// # What holds
//
// The back store decides. Every Create, Swap and Delete is its own, and is done when it says so. The front store holds
// copies of finished results and answers repeats with them, nothing else. So, whatever the front store does:
//
//   - Nothing runs twice. A function runs when the back store has let its key be claimed, never because of what
//     the front store has, or has not.
//   - No finished result is lost. None is only in the front store, and where it has no copy the back store is asked.
//   - Every result that is returned was in the back store, under that key, at most Config.MaxAge before. Copies are
//     sealed, and carry the time at which the back store was asked: one that the front store makes up, or brings back from an old
//     dump, is not believed. The time is the back store's; where that is no [idem.Clock], it is that of each machine, and what
//     their clocks differ by comes on top.
//
// How fresh an answer is depends on the front store:
//
//   - While it keeps its own contract, and all processes share it, the two together are as linearizable as the back store alone.
//     The one condition is that no change takes the back store longer than MaxAge.
//   - When it loses what it had (a restart, an eviction, a failover, a clock that is set), or when some
//     processes cannot reach it, a result that was purged or corrected may be returned for up to MaxAge afterwards.
//   - When a call of it fails or takes longer than Config.Timeout, the process believes no copies for MaxAge, and calls it again after a
//     second. Repeats then cost a call of the back store. So the process sees its own changes also then.
//   - When each process has a front store of its own, such as an [idem.MemoryStore], it sees at once what it has changed itself,
//     and what others have purged or corrected after at most MaxAge.
//
// Only results of work are copied. Locks, tokens, rows and states change all the time, and are
// always read from the back store.
//
// # Why it holds
//
// Three rules keep a copy from outliving the record:
//
//   - A copy is believed until MaxAge after the back store was asked for it, by the back store's time.
//   - A copy is only put where the front store has nothing under the key, or a copy of an earlier version.
//   - Who changes a record that may have been copied puts a block in the place of the copy first. It stays for twice MaxAge.
//     A copy of the old record that arrives late, from a slow process or network, finds the block, or is too old by then.
//
// A running attempt is never copied, so its end needs no block: a new key costs one write of the front store.
//
// The rules are checked on a model, see TestModel: the code of this package over two small stores, with two processes that
// run, purge and correct two keys in every order of their calls, while the front store forgets or is restored from a dump, calls fail
// before or after they are done, and processes crash and start again. TestTortureModel has
// longer scenarios. Without any one of the three rules it finds a result
// that should not have been returned.
package tiered
