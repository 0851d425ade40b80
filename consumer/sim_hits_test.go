package consumer_test

import (
	"fmt"
	"strings"
	"time"

	"sqsgate/topicd"
)

// simSeedsToHit is the smallest run in which every kind of fault must take effect.
const simSeedsToHit = 30

// simFaults lists the kinds of faults that the default seeds must make take effect.
func simFaults() []string {
	kinds := []string{
		"Fail", "Delay", "LimitThroughput", "Rebalance queue", "RestartBalancer queue", "LoseParents queue", "Split queue", "StaleMaps queue",
		"cut a link", "stall a gateway", "kill a gateway", "power failure", "close idle queues",
		"recreate a queue", "DropTopic dead-letter queue", "DropConsumers dead-letter queue", "SetSupportedCodecs dead-letter queue",
		"IncompleteDescriptions queue", "StaleDescriptions queue", splitInDescription, namedEarly, failover,
		staleGeneration, failedCatchUp, failedRaise, lostRaise, dropJournal, purgeInSplit, purgeInFailover, sendAtFormerOwner, reuseInBacklog,
		sendAfterWriter, writerAfterSend, writerAfterWriter, otherQueueSecond, reuseBeforeExpiry, reuseAfterExpiry, reuseAfterPurge, droppedOnLoad,
		noisyTakenOver, blockedTakenOver, bodiesAwaited, setClock, cancelledTurn,
		pausedAcrossFailover, pausedInSplit, pausedAndPurged, pausedAndMoved, pausedAndEvicted,
	}
	for _, profile := range simProfiles() {
		kinds = append(kinds, orderAcrossSplit(profile))
	}
	for _, fault := range []string{"KillSessions", "HoldAcks", "RestartPartition", "ForgetProducers", "Silence", "SilenceAfter", "Stall", "RejectWrite", "FailLookups"} {
		kinds = append(kinds, fault+" queue", fault+" journal")
	}
	return kinds
}

// orderAcrossSplit is the hit of a FIFO group that had unfinished messages on both sides of a split.
func orderAcrossSplit(profile topicd.Profile) string {
	return fmt.Sprint("hold a FIFO group across a split under ", profile)
}

// hit counts n calls or sessions that a fault has affected, and returns n. path is the fault's topic or
// directory, or "" if it has none.
func (w *world) hit(fault, path string, n int) int {
	switch {
	case path == "":
	case strings.HasPrefix(path, stateRoot):
		fault += " journal"
	case strings.HasPrefix(path, "/local/dead-"):
		fault += " dead-letter queue"
	default:
		fault += " queue"
	}
	if n > 0 {
		w.hits.Add(fault, n)
		w.lastHit.Store(time.Now().UnixNano())
	}
	return n
}

// sinceLastHit returns for how long no fault has taken effect.
func (w *world) sinceLastHit() time.Duration { return time.Since(time.Unix(0, w.lastHit.Load())) }

func (w *world) serverHit(h topicd.Hit) { w.hit(h.Fault, h.Path, 1) }

// used counts a gateway's request to a dead-letter topic that a fault has broken.
func (w *world) used(path string) {
	if fault, ok := w.broken.Load(path); ok {
		w.hit(fmt.Sprint(fault), path, 1)
	}
}

// kill ends the sessions of a topic.
func (w *world) kill(path string) {
	w.h.note("kill %d sessions of %s", w.hit("KillSessions", path, w.control.KillSessions(path)), path)
}
