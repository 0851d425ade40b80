package simulation_test

import (
	"errors"
	"time"

	"sqsgate/gateway/console"
	"sqsgate/internal/testing/testcheck"
)

func deletionCalls(n roundNames) []roundCall {
	drain := roundCall{name: "drain", send: func(r *round) error {
		r.workOff(r.jobs)
		if !r.isEmpty(r.jobs) {
			return errors.New("the queue still counts messages")
		}
		return nil
	}}
	deleteBoth := atOnce("DeleteQueue both", deleteQueueCall(n.jobs), deleteQueueCall(n.sibling))
	wantNoTopic := act("check the topic", func(r *round) { r.wantSoon(r.unusedConsumers) })
	leaveBoth := inTurn("leave two queues", deleteTopicCall(n.feed), act("remove the reader", (*round).removeReader))

	return []roundCall{
		deleteQueueCall(n.jobs).variant("jobs"),
		deleteQueueCall(n.dead).variant("dead"),
		deleteQueueCall(n.sibling).variant("sibling").needing(shared),
		deleteQueueCall(n.archive).variant("archive"),
		inTurn("DeleteQueue jobs once it counts nothing", drain, deleteQueueCall(n.jobs)).oftenRefused(),
		recreateJobsCall(n),
		recreateCall(n.sibling, n.createSiblingCall()).variant("sibling and back").needing(shared),
		inTurn("DeleteQueue dead and back", deleteQueueCall(n.dead), n.createQueueCall(n.dead)),
		inTurn("DeleteQueue both at once and back", leaveBoth, deleteBoth, wantNoTopic, createJobsCall(), n.createSiblingCall()).needing(shared),

		purgeCall(n.jobs).variant("jobs"),
		purgeCall(n.dead).variant("dead"),
		purgeCall(n.sibling).variant("sibling").needing(shared),
		act("console purges jobs", func(r *round) {
			r.OpenConsole(console.Options{}).Post("/ui/queues/"+n.jobs, "do", "purge", "confirm", n.jobs)
		}).withEffect(purgeCall(n.jobs).effect),
		atOnce("PurgeQueue both at once", purgeCall(n.jobs), purgeCall(n.sibling)).needing(shared),
	}
}

// discard records an order to delete all messages of a queue.
func (r *round) discard(queue string) {
	q := r.queues[queue]
	for _, d := range r.debtsIn(q) {
		r.end(d, q)
	}
	r.noteIDsCleared(queue)
}

func purgeCall(queue string) roundCall {
	return sqsCall("PurgeQueue", object{"QueueUrl": queue}).withEffect(func(r *round) {
		r.discard(queue)
		testcheck.Sleep(time.Millisecond) // Write times are in milliseconds, and tell which IDs the purge has cleared.
	})
}

func deleteQueueCall(queue string) roundCall {
	return sqsCall("DeleteQueue", object{"QueueUrl": queue}).withEffect(func(r *round) {
		r.discard(queue)
		r.removeQueue(queue)
	})
}

func createJobsCall() roundCall {
	return deferred("CreateQueue jobs", func(r *round) roundCall { return r.createQueueCall(r.jobs, r.jobsAttributes...) })
}

func recreateJobsCall(n roundNames) roundCall {
	return recreateCall(n.jobs, createJobsCall()).variant("jobs and back")
}

// recreateCall returns a call that deletes a queue and creates it again. Messages reach its YDB topic immediately before
// and after the deletion.
func recreateCall(queue string, create roundCall) roundCall {
	write := act("write", func(r *round) {
		if !r.blocked {
			r.write(r.newMessage(roundGroup(0), simKinds[0]))
		}
	})
	return inTurn("DeleteQueue", write, deleteQueueCall(queue), write, publishMeanwhile(), create)
}
