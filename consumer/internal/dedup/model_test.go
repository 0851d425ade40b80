package dedup_test

import (
	"flag"
	"strings"
	"testing"
)

// The model checks the rules of ADR 7, and runs none of the product's code. A schedule is a seeded, random interleaving
// of the atomic steps of three gateways and a server. Change the model first when a rule is to change.
//
//	model_world_test.go    the scheduler and the faults
//	model_server_test.go   the catalog, partitions and journals
//	model_owner_test.go    opening and loading
//	model_send_test.go     the window and sends
//	model_purge_test.go    purges
//	model_check_test.go    the invariant and the lesser harms
//
// It omits batches and the order of messages, hash collisions, the memory budget, retention, moves, merges of
// partitions, and clocks that jump. It assumes that a decision on load is journaled atomically, and that opening or
// dropping a corrupt journal fences it.

var schedules = flag.Uint64("model.schedules", 2000, "schedules for each case of TestModel")

// maxSearch is how many schedules may pass before one has the expected harm.
const maxSearch = 200_000

const (
	noFaults   = purges | splits | twoShards | twoGroups | otherWriters | timeouts | skewedClocks
	takeovers  = failovers | restarts | unknownOutcomes | stalls
	allFaults  = noFaults | takeovers | failedPurges | droppedJournals | wildClocks
	mixedTopic = otherQueues | copiedMetadata | slowReads
)

func TestModel(t *testing.T) {
	for _, c := range []struct {
		name   string
		faults faults
		harms  []harm
	}{
		{"without faults, each ID is delivered once and has one MessageId", noFaults, []harm{loss, duplicate, secondMessageID}},
		{"takeovers alone cause no duplicate", allFaults &^ (purges | droppedJournals | twoGroups), []harm{loss, duplicate}},
		{"purges during splits and failovers lose nothing", purges | failedPurges | splits | failovers, []harm{loss}},
		{"all faults together lose nothing", allFaults, []harm{loss}},
		{"a mixed topic loses nothing", allFaults | mixedTopic, []harm{loss}},
		{"slow reads cause no duplicate", allFaults&^(purges|droppedJournals|twoGroups) | slowReads, []harm{loss, duplicate}},
	} {
		t.Run(c.name, func(t *testing.T) {
			for seed := range *schedules {
				w := played(seed, c.faults, asBuilt)
				for _, h := range c.harms {
					if found := h(w); found != "" {
						t.Fatalf("seed %d: %s\n%s", seed, found, explain(seed, c.faults, asBuilt))
					}
				}
			}
		})
	}
}

// A mutation breaks one rule.
type mutation int

const (
	asBuilt mutation = iota
	oldGenerationsDropped
	duplicateWithoutProof
	duplicateWithoutCatchUp
	duplicateProlongsEntry
	openWithoutCatchUp
	endsAfterRaise
	purgeWithoutFence
	onlyFirstShardRaised
	unknownOutcomeRecorded
	droppedCopiesAreWitnesses
	serverDuplicateTrusted
	otherMessagesShareKeys
	otherMessagesIgnorePurges
	oldOtherMessagesAreWitnesses
	noInheritance
	windowNotRebuilt
	timeoutEndsReservation
	otherSendsJudgedAgain
	copiedIDWins
)

// search is a harm that some schedule must have.
type search struct {
	name     string
	mutation mutation
	faults   faults
	harm     harm
	// from is the first seed. It only saves time, and the test logs a better one after a change of the model.
	from uint64
}

// TestModelMutations shows that each rule is needed, and that the model can fail. Run it with -v to see the schedules.
func TestModelMutations(t *testing.T) {
	for _, s := range []search{
		{"a send of an old generation is dropped", oldGenerationsDropped, purges | failovers, loss, 0},
		{"a duplicate needs no proof", duplicateWithoutProof, purges | failovers, loss, 0},
		{"a duplicate needs the append but no catch-up", duplicateWithoutCatchUp, purges | failovers | splits, loss, 0},
		{"a duplicate prolongs its entry", duplicateProlongsEntry, 0, loss, 0},
		{"a partition opens without a catch-up", openWithoutCatchUp, purges | failovers, loss, 0},
		{"a purge describes its ends after the raise", endsAfterRaise, purges, loss, 0},
		{"a purge does not append everywhere before it removes", purgeWithoutFence, purges | failovers | splits | twoGroups, loss, 9145},
		{"a purge raises the generation of one shard", onlyFirstShardRaised, purges | twoShards, loss, 0},
		{"an unknown outcome gets an entry", unknownOutcomeRecorded, unknownOutcomes, loss, 0},
		{"dropped copies are witnesses", droppedCopiesAreWitnesses, takeovers, loss, 0},
		{"the server's duplicate is trusted", serverDuplicateTrusted, purges, loss, 0},
		{"the server's duplicate of a Topic API writer is trusted", serverDuplicateTrusted, otherWriters, loss, 0},
		{"sends and other messages share keys", otherMessagesShareKeys, otherWriters, loss, 0},
		{"a purged message of a Topic API writer is a witness", otherMessagesIgnorePurges, otherWriters | purges, loss, 0},
		{"a message of a Topic API writer that comes back after its purge is a witness", oldOtherMessagesAreWitnesses, otherWriters | purges | droppedJournals, loss, 0},
		{"a send to another queue is judged again", otherSendsJudgedAgain, otherQueues, loss, 0},
		{"a copied ID wins over the writer's own", copiedIDWins, copiedMetadata, loss, 0},
		{"a child inherits nothing", noInheritance, splits | unknownOutcomes, duplicate, 0},
		{"a new owner begins with an empty window", windowNotRebuilt, restarts, secondMessageID, 0},
		{"a timeout ends the reservation", timeoutEndsReservation, timeouts, secondMessageID, 0},
	} {
		t.Run(s.name, s.run)
	}
}

// TestModelPrice shows the harms that the rules accept. None of them is a loss.
func TestModelPrice(t *testing.T) {
	for _, s := range []search{
		{"a retry after an unknown outcome gets its own MessageId", asBuilt, unknownOutcomes, secondMessageID, 0},
		{"a retry whose key was not read in time gets its own MessageId", asBuilt, restarts | slowReads, secondMessageID, 0},
		{"a late copy is delivered after a purge", asBuilt, unknownOutcomes | purges, duplicate, 0},
		{"a dropped journal forgets IDs", asBuilt, droppedJournals | restarts, duplicate, 0},
		{"one ID in two groups is delivered twice", asBuilt, twoGroups | splits | failovers, duplicate, 0},
		{"a slow clock prolongs rebuilt entries", asBuilt, wildClocks | restarts, lossByServerClock, 0},
	} {
		t.Run(s.name, s.run)
	}
}

func (s search) run(t *testing.T) {
	for seed := s.from; seed < s.from+maxSearch; seed++ {
		found := s.harm(played(seed, s.faults, s.mutation))
		if found == "" {
			continue
		}
		if s.mutation != asBuilt && s.harm(played(seed, s.faults, asBuilt)) != "" {
			continue // The mutation is not the cause.
		}
		t.Logf("seed %d: %s\n%s", seed, found, explain(seed, s.faults, s.mutation))
		return
	}
	t.Errorf("none of %d schedules has the harm", maxSearch)
}

func played(seed uint64, f faults, m mutation) *world {
	w := newWorld(seed, f, m)
	w.play()
	return w
}

// explain plays a schedule again, and returns its events.
func explain(seed uint64, f faults, m mutation) string {
	var trace []string
	w := newWorld(seed, f, m)
	w.trace = &trace
	w.play()
	return strings.Join(trace, "\n")
}
