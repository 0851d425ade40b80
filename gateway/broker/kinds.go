package broker

import (
	"context"

	"sqsgate/gateway/broker/forward"
)

// kind is what an operation does. The numbers are part of the peer protocol.
type kind uint8

const (
	opReceive kind = iota + 1
	opDelete
	opVisibility
	opReturn
	opPurge
	opCounts
	opSend // FIFO queues only
	opMove
	opCatalog // read the catalog up to a position
	opHandOff // unload the queue, because another gateway now owns it
	opPeek
	opDepth  // see forward.Operation.Depth
	opReport // get the state of an SNS topic's subscriptions
	opWatch  // wait until a shard has messages
	opRepeat // get the messages that a shard delivered for a ReceiveRequestAttemptId
	opEdit   // apply an operator's action to selected messages

	opReleaseRejected // make visible the messages that a move task could not move
)

func (k kind) String() string { return k.describe().name }

// description is everything that differs between the kinds of operation.
type description struct {
	// name appears in metrics and traces.
	name string

	arguments arguments
	// check, if set, validates a forwarded operation beyond the limits that apply to all kinds.
	check          func(*forward.Operation) error
	retry          retryRule
	late           lateRule
	readsOwnWrites ownWrites

	// run executes the operation at the gateway that owns the queue. Passing the operation by value avoids a heap allocation.
	run func(*Broker, context.Context, *Queue, operation) outcome
	// tracesItself means that the run function does its own request tracing.
	tracesItself bool
	// notify replaces run for an operation that is sent to every gateway and has no response.
	notify func(*Broker, context.Context, *forward.Operation) error
	// decodeJSON, if set, decodes the forward.Outcome.Peeked of a successful response.
	decodeJSON func([]byte, *outcome) error
}

// describe is the table of operations. It returns the zero value for an unknown kind.
func (k kind) describe() description {
	switch k {
	case opReceive:
		return description{
			name:      "receive",
			arguments: receiveRequest, check: checkReceive,
			retry: retryWithAttemptID, readsOwnWrites: recentSends,
			late: lateRejected, // A late attempt would hide messages that no client gets.
			run:  (*Broker).runReceive,
		}
	case opDelete:
		return description{
			name:      "delete",
			arguments: handleBatch,
			retry:     retryUnchanged,
			late:      lateHarmless, // The handle names one message, which the client wanted deleted.
			run:       (*Broker).runDelete,
		}
	case opVisibility:
		return description{
			name:      "visibility",
			arguments: changeBatch, check: checkVisibility,
			retry: retryMarked,
			late:  lateRejected, // A late attempt would undo a later change.
			run:   (*Broker).runVisibility,
		}
	case opReturn:
		return description{
			name:      "return",
			arguments: handleBatch,
			retry:     retryIfSeen,
			late:      lateRejected, // On a standard queue, a late attempt would undo the next receive; see retryIfSeen.
			run:       (*Broker).runReturn,
		}
	case opPurge:
		return description{
			name:  "purge",
			retry: retryMarked, readsOwnWrites: recentSends,
			late: lateRejected, // A late attempt would restart the cooldown. Its end offsets keep it from purging newer messages.
			run:  (*Broker).runPurge,
		}
	case opCounts:
		return description{
			name:  "counts",
			retry: retryUnchanged, readsOwnWrites: recentSends,
			late: lateReadOnly,
			run:  (*Broker).runCounts,
		}
	case opSend:
		return description{
			name:      "send",
			arguments: messageBatch,
			retry:     retryUnchanged, // A retry is safe, because every message has a deduplication ID.
			late:      lateRejected,   // A late attempt would store its messages again after a purge or the deduplication interval.
			run:       (*Broker).runSend, tracesItself: true,
		}
	case opMove:
		return description{
			name:           "move",
			retry:          retryNever,   // The move task must learn that a lost response may have left its count too low.
			late:           lateRejected, // A late attempt would move messages after its task has ended.
			readsOwnWrites: recentSends,
			run:            (*Broker).runMove,
		}
	case opCatalog:
		return description{
			name:   "catalog",
			retry:  retryUnchanged,
			late:   lateReadOnly,
			notify: (*Broker).readCatalog,
		}
	case opHandOff:
		return description{
			name:   "release",
			retry:  retryUnchanged,
			late:   lateHarmless, // A gateway unloads a queue only if it sees that another gateway owns it.
			notify: (*Broker).handOff,
		}
	case opPeek:
		return description{
			name:  "peek",
			check: checkPeek,
			retry: retryUnchanged, readsOwnWrites: recentSends,
			late: lateReadOnly,
			run:  (*Broker).runPeek, decodeJSON: decodePage,
		}
	case opDepth:
		return description{
			name:  "depth",
			retry: retryUnchanged, readsOwnWrites: recentSends,
			late: lateReadOnly,
			run:  (*Broker).runDepth, decodeJSON: decodeWrites,
		}
	case opReport:
		return description{
			name:  "report",
			retry: retryUnchanged, readsOwnWrites: recentPublications,
			late: lateReadOnly,
			run:  (*Broker).runReport, decodeJSON: decodeReport,
		}
	case opWatch:
		return description{
			name:      "watch",
			arguments: receiveRequest,
			retry:     retryUnchanged,
			late:      lateReadOnly,
			run:       (*Broker).runWatch,
		}
	case opRepeat:
		return description{
			name:      "repeat",
			arguments: receiveRequest, check: checkReceive,
			retry: retryUnchanged,
			late:  lateRejected, // A late attempt would restart visibility timeouts.
			run:   (*Broker).runRepeat,
		}
	case opEdit:
		return description{
			name:  "edit",
			check: checkEdit,
			retry: retryUnchanged, readsOwnWrites: recentSends,
			late: lateRejected, // A late attempt would change a message that its retry had skipped.
			run:  (*Broker).runEdit,
		}
	case opReleaseRejected:
		return description{
			name:  "release_rejected",
			retry: retryUnchanged,
			late:  lateHarmless, // A late attempt affects no received message. At worst, a later task tries a rejected message again.
			run:   (*Broker).runReleaseRejected,
		}
	}
	return description{}
}

// arguments says which field of an operation holds its input. Each entry of a batch is routed and retried separately.
type arguments uint8

const (
	plainArguments arguments = iota // none of the others
	receiveRequest                  // operation.receive
	handleBatch                     // operation.handles, with results in outcome.errs
	changeBatch                     // operation.changes, with results in outcome.errs
	messageBatch                    // operation.messages, with results in outcome.sent
)

// retryRule says how an operation is retried after an attempt that may have taken effect.
type retryRule uint8

const (
	// retryUnchanged operations are idempotent.
	retryUnchanged retryRule = iota + 1
	// retryMarked operations check operation.repeated, and take into account that an earlier attempt may
	// have succeeded.
	retryMarked
	// retryWithAttemptID is for receives. On a FIFO queue, a ReceiveRequestAttemptId makes the retry return the same
	// messages. On a standard queue, the first attempt's messages stay hidden until their visibility timeout. If its
	// response does arrive late, they are made visible again.
	retryWithAttemptID
	// retryIfSeen is for opReturn, which makes received messages visible again. It is retried only if the client may have
	// seen the messages. Otherwise the next receive has the same receive count, and a retry could undo that
	// receive too, because only a FIFO queue also compares the time in the receipt handle.
	retryIfSeen
	// retryNever operations fail with consumer.ErrInDoubt instead of running again.
	retryNever
)

// rejects reports whether the owner must not run op, because it may have run already.
func (r retryRule) rejects(op *operation) bool {
	switch r {
	case retryNever:
		return op.repeated
	case retryIfSeen:
		return op.repeated && !op.seen
	case retryUnchanged, retryMarked, retryWithAttemptID:
	}
	return false
}

// lateRule says why a forwarded request does no harm if the network delays it until after its retry.
type lateRule uint8

const (
	// lateReadOnly operations change no state.
	lateReadOnly lateRule = iota + 1
	// lateHarmless operations are safe to run at any later time. Their entries in kind.describe say why.
	lateHarmless
	// lateRejected operations carry a fencing token, so that the receiving gateway can reject a delayed attempt (see stamps.go).
	lateRejected
)

// ownWrites says which recently written offsets a gateway attaches to a forwarded operation, so that its clients can
// read their own writes. There is one offset per partition, so frequent operations such as deletes attach none.
type ownWrites uint8

const (
	noWrites ownWrites = iota
	recentSends
	recentPublications
)
