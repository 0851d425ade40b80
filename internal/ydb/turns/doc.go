// Package turns bounds the bytes of the large reads that a process has in flight. It reads nothing itself.
//
// A reader requests a [Turn] from the [Budget] for the most that its read can return. It reads once the turn is admitted,
// and ends the turn when it has processed the response.
//
//   - Topics get equal bytes, however many partitions they have. The reads of a topic keep their order, and a
//     smaller read passes the larger ones of other topics.
//   - A read that would wait for its partition's read quota lets the others pass, and leaves them half of the budget.
//
// # States of a turn
//
//	state       its bytes count as  event                                next state
//	----------  ------------------  -----------------------------------  ----------
//	waiting     nothing             it is next, and fits into the limit  reading
//	                                another read is overdue              testing
//	testing     nothing             Turn.CanaryEnded                     waiting
//	reading     used                Turn.Responded                       processing
//	                                its timeout passes                   overdue
//	overdue     overdue             Turn.Responded                       processing
//	                                another turn needs its room          cancelled
//	processing  used                Timeout passes                       expired
//	expired     nothing             Turn.Responded                       processing
//	cancelled   nothing             Turn.Responded, before the cancel    processing
//	                                has taken effect
//
// The last call of [Turn.End] ends a turn in any state. A turn is testing at most once. An admission keeps the used bytes
// within the limit, but a response that is late or larger than expected can exceed it.
//
// # Reads without a response
//
//   - A turn expires after a few seconds, so that a read that hangs cannot stop the others. The read is then overdue.
//   - All reads together, including the overdue ones, stay within twice the budget. The newest overdue read is cancelled to make room.
//   - While a read is overdue, the waiting ones test their partitions with small canary reads. A partition that does
//     not respond, for example because another process has overdrawn its quota, takes no turn meanwhile.
//   - A partition whose last read got no response is suspect. The suspects share half of the budget, and first retries have
//     priority for every other turn of it.
//   - While late responses keep coming, as over a slow link, the partitions that were late cancel no reads.
//   - Large reads can hang although small ones respond. So every other turn that expires goes to the newest request, and a
//     partition's first turn expires sooner once that has happened.
//
// # Goroutines and locks
//
// The package has timers, but no goroutines. Its types are safe for concurrent use. Budget.mu guards all state.
package turns
