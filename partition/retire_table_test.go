package partition

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Topic"

	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testsize"
)

// The calls of a split script begin faster than the server responds. At the split, a group can therefore have one call in
// flight, one queued on its producer, and one that begins while the producer reads the parent partition.
const (
	scriptCallInterval = 10 * time.Millisecond
	scriptLatency      = 23 * time.Millisecond
	scriptDelay        = 200 * time.Millisecond
)

// scriptGroups has the group of each call of a split script. The group "c" shares a child partition with lowGroup, but
// not a producer. One call has no group.
var scriptGroups = []string{"c", highGroup, "c", lowGroup, "c", "", highGroup}

// writeFaults has what can happen to a write request. Each function runs when the request reaches the server.
var writeFaults = map[string]func() fate{
	"late request": func() fate {
		testcheck.Sleep(scriptDelay)
		return fate{}
	},
	"lost request":            func() fate { return fate{before: errNetworkLoss} },
	"late acknowledgement":    func() fate { return acknowledgeAfter(scriptDelay) },
	"lost acknowledgement":    func() fate { return fate{after: errNetworkLoss} },
	"stalled acknowledgement": func() fate { return fate{hold: make(chan struct{})} },
}

func acknowledgeAfter(delay time.Duration) fate {
	due := make(chan struct{})
	time.AfterFunc(delay, func() { close(due) })
	return fate{hold: due}
}

// splitScript is one combination of a split and a fault. It names a write by its call, which is an index of scriptGroups,
// because the order in which different producers write is not fixed.
type splitScript struct {
	splitAt    int  // the partition splits when this write arrives
	afterWrite bool // the split follows just after that arrival, instead of preceding it
	faultAt    int  // this write suffers the fault, once in each partition that it reaches
	fault      string

	target Topic
	// maxPartitions is the topic's maximum, or 0. At the maximum, each child has only one producer, so a message can be handed
	// over to a producer that is already running.
	maxPartitions int64
}

func TestSplitAtEachWrite(t *testing.T) {
	for _, fault := range []string{"late request", "lost request", "late acknowledgement", "lost acknowledgement"} {
		t.Run("FIFO/"+fault, splitScript{target: fifo, fault: fault}.runAtEachWrite)
	}
	t.Run("last split", splitScript{target: standard, fault: "late request", maxPartitions: 2}.runAtEachWrite)
}

func TestSplitOfOtherTopicsAtEachWrite(t *testing.T) {
	testsize.Slow(t)
	for _, fault := range slices.Sorted(maps.Keys(writeFaults)) {
		t.Run("standard/"+fault, splitScript{target: standard, fault: fault}.runAtEachWrite)
		t.Run("last split/"+fault, splitScript{target: fifo, fault: fault, maxPartitions: 2}.runAtEachWrite)
	}
}

func TestSplitDropsAnIdleWriter(t *testing.T) {
	withScripted(t, Options{}, func(t *testing.T, s *scripted, p *Pool) {
		parent := openWriter(t, p, standard, 0)
		s.split(0, []byte{0x80}, 1, 2)

		described := p.topic(standard.Path)
		_, err := described.refresh(t.Context(), described.known())
		testcheck.Must(t, err)
		wantRetired(t, parent)
	})
}

// runAtEachWrite runs the script with each position of the split and of the fault.
func (script splitScript) runAtEachWrite(t *testing.T) {
	for script.faultAt = range scriptGroups {
		for script.splitAt = range scriptGroups {
			for _, script.afterWrite = range []bool{false, true} {
				name := fmt.Sprintf("fault=%d,split=%d,afterWrite=%v", script.faultAt, script.splitAt, script.afterWrite)
				t.Run(name, func(t *testing.T) { synctest.Test(t, script.run) })
			}
		}
	}
}

// splitRun is the state of one script.
type splitRun struct {
	*testing.T
	splitScript
	server *scripted
	pool   *Pool

	splitOnce sync.Once
	mu        sync.Mutex
	faulted   map[string]bool        // by producer ID
	seqNos    map[*messageData]int64 // as each message arrived

	calls   sync.WaitGroup
	sent    map[string][]string // bodies by group
	groupOf map[string]string   // by body
}

func (script splitScript) run(t *testing.T) {
	r := &splitRun{
		T: t, splitScript: script, server: newScripted(Info{ID: 0, Active: true}),
		faulted: map[string]bool{}, seqNos: map[*messageData]int64{},
		sent: map[string][]string{}, groupOf: map[string]string{},
	}
	r.server.maxActive = r.maxPartitions
	r.server.onWrite = r.onWrite
	r.server.onRead = func() { testcheck.Sleep(scriptLatency) }
	r.pool = newPool(t, r.server, Options{Producers: 4})
	defer closePool(t, r.pool)

	parent := openWriter(t, r.pool, r.target, 0)
	for call, group := range scriptGroups {
		r.beginCall(call, group)
		testcheck.Sleep(scriptCallInterval)
	}
	r.calls.Wait()

	// These calls reveal a split after the last write, and continue the sequence numbers of the children's producers.
	for i, group := range []string{"c", highGroup} {
		r.beginCall(len(scriptGroups)+i, group)
	}
	r.calls.Wait()
	synctest.Wait()

	if len(r.faulted) == 0 {
		t.Error("the fault did not occur")
	}
	r.wantStoredOnceInOrder()
	wantRetired(t, parent)
}

func scriptBody(call, entry int) string { return fmt.Sprintf("%d.%d", call, entry) }

// beginCall sends two messages of a group in the background. Both must be confirmed with their positions.
func (r *splitRun) beginCall(call int, group string) {
	var batch []Message
	for entry := range 2 {
		body := scriptBody(call, entry)
		batch = append(batch, message(group, body))
		r.sent[group] = append(r.sent[group], body)
		r.groupOf[body] = group
	}

	r.calls.Go(func() {
		ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
		defer cancel()
		for entry, result := range r.pool.WriteWith(ctx, r.target, batch, WriteOptions{Whole: true}) {
			r.server.check(r.T, result, scriptBody(call, entry))
		}
	})
}

func (r *splitRun) onWrite(producer string, request *Ydb_Topic.StreamWriteMessage_WriteRequest) fate {
	r.checkUnmodified(request)

	carries := func(call int) bool {
		body := scriptBody(call, 0)
		return slices.ContainsFunc(request.GetMessages(), func(m *messageData) bool { return string(m.GetData()) == body })
	}

	if carries(r.splitAt) {
		if r.afterWrite {
			time.AfterFunc(time.Microsecond, r.split)
		} else {
			r.split()
		}
	}

	if carries(r.faultAt) && r.takeFault(producer) {
		return writeFaults[r.fault]()
	}
	return acknowledgeAfter(scriptLatency)
}

// checkUnmodified fails if a message arrives again with another sequence number. The producer must send a copy instead,
// because an in-process server may still hold the original.
func (r *splitRun) checkUnmodified(request *Ydb_Topic.StreamWriteMessage_WriteRequest) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range request.GetMessages() {
		if seqNo, sent := r.seqNos[m]; sent && seqNo != m.GetSeqNo() {
			r.Errorf("message %s was modified after it was sent", m.GetData())
		}
		r.seqNos[m] = m.GetSeqNo()
	}
}

func (r *splitRun) split() {
	r.splitOnce.Do(func() { r.server.split(0, []byte{0x80}, 1, 2) })
}

// takeFault returns true once for each producer.
func (r *splitRun) takeFault(producer string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	first := !r.faulted[producer]
	r.faulted[producer] = true
	return first
}

// wantStoredOnceInOrder reads the parent and then the children, as a consumer does.
func (r *splitRun) wantStoredOnceInOrder() {
	childOf := map[string]int64{lowGroup: 1, "c": 1, highGroup: 2}
	stored := map[string][]string{}
	for id := range int64(3) {
		for _, body := range r.server.bodies(id) {
			group := r.groupOf[body]
			stored[group] = append(stored[group], body)
			if id > 0 && group != "" && id != childOf[group] {
				r.Errorf("message %s of group %s is in partition %d, want %d", body, group, id, childOf[group])
			}
		}
	}

	slices.Sort(stored[""]) // Messages without a group have no order.
	if !maps.EqualFunc(stored, r.sent, slices.Equal) {
		r.Errorf("the groups are stored as %v, want %v", stored, r.sent)
	}
}

// openWriter returns the writer of a partition without writing to it.
func openWriter(t *testing.T, p *Pool, target Topic, id int64) *writer {
	t.Helper()
	if _, err := p.Map(t.Context(), target.Path); err != nil {
		t.Fatal(err)
	}

	known := p.topic(target.Path)
	known.mu.Lock()
	defer known.mu.Unlock()
	return known.openLocked(id)
}

// wantRetired checks that the pool has dropped the writer of an inactive partition, and that the admission counters of
// all partitions are zero.
func wantRetired(t *testing.T, parent *writer) {
	t.Helper()
	known := parent.topic
	known.mu.RLock()
	defer known.mu.RUnlock()

	if len(known.retiring) > 0 || known.writers[parent.id] != nil || !parent.idle() {
		t.Errorf("the writer of partition %d is still in use", parent.id)
	}

	for _, w := range append(slices.Collect(maps.Values(known.writers)), parent) {
		queued := w.gate.queued.Load()
		waiting := w.gate.waiting.Load() + w.gate.awaitingTokens.Load()
		if queued != 0 || waiting != 0 {
			t.Errorf("partition %d still counts %d admitted and %d waiting bytes", w.id, queued, waiting)
		}
	}
}
