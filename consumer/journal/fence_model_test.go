package journal

import (
	"fmt"
	"testing"

	"sqsgate/internal/testing/testsize"
)

// Fencing is checked by exploring every order of events in a small model: one journal partition, an
// owner with a few appends, and other processes that take over from it. The model describes the rules,
// not the code:
//
//   - the server appends a message whose sequence number is above the producer's last one, and responds
//     "skipped" to others; the messages of a session arrive in order, but at any later time, even after
//     the session has been replaced;
//   - the server may reject a message and still store the ones that follow it;
//   - an owner sends an append without waiting for the response to the previous one;
//   - a process may stall between any two of its steps, possibly forever;
//   - a connection may break with appends in flight, which may or may not arrive.
//
// A response to a client is wrong if a replay lacks the acknowledged op. A replay is wrong if it has an
// op whose owner knew of other ops than those before it. Then one owner deletes what another delivers.

// fenceRules selects variants of an owner's behaviour. The zero value is the real protocol.
type fenceRules struct {
	plainNumbers   bool // sequence numbers increase by one instead of being epoch<<40|n
	skippedIsDone  bool // "skipped" counts as written
	replayFirst    bool // the journal is read before the Epoch record is appended
	resendBlindly  bool // after a reconnect "skipped" counts as written
	trustLast      bool // after a reconnect the appends up to the last sequence number count as written
	noEpochRecord  bool // a new owner reads the journal and serves without fencing
	replayBehindMe bool // the replay omits the last record before the Epoch record
	fromMemory     bool // a no-op gets a response without an append; otherwise it is one more op
	goOnAfterError bool // the appends that follow a rejected one get responses
	replayOverGaps bool // the replay applies the records that follow a gap
	gapEndsReplay  bool // the replay also ignores the epochs that follow a gap
}

const (
	modelShift = 4 // of the epoch in a sequence number
	modelOps   = 2 // appends of each process, which may all be in flight
	modelProcs = 3
)

// The steps of a process.
const (
	stepOpen    = iota // learn the last sequence number, choose an epoch
	stepReplay0        // replayFirst only
	stepFence          // send the Epoch record
	stepFencing        // wait for its response
	stepReplay         // read the journal
	stepServe          // send ops and take their responses
	stepBroken         // the connection broke with ops in flight
	stepStopped
)

// The states of a message.
const (
	unsent = iota
	travelling
	written
	skipped
	rejected
)

// opSet has a bit for each op of each process.
type opSet uint8

// modelRecord is a record of a process. n counts its ops from 1, and is 0 in its Epoch record.
type modelRecord struct{ epoch, by, n uint8 }

func (r modelRecord) op() opSet { return 1 << (r.by*modelOps + r.n - 1) }

type modelProcess struct {
	step     uint8
	epoch    uint8
	seq      uint8               // of its Epoch record
	fence    uint8               // offset of its Epoch record
	messages [1 + modelOps]uint8 // their states, by n
	sent     uint8               // ops
	heard    uint8               // ops whose responses it has taken
	resent   bool
	replayed opSet
}

// modelWorld is comparable, so that it is its own key among the visited states.
type modelWorld struct {
	rules        fenceRules
	log          [modelProcs * (1 + modelOps)]modelRecord
	end          uint8
	lastSeq      uint8
	breaks       uint8 // connections that may still break
	rejects      uint8 // messages that may still be rejected
	acknowledged opSet
	procs        [modelProcs]modelProcess
}

// knew returns the ops that the owner of a record had applied before it.
func (w *modelWorld) knew(r modelRecord) opSet {
	known := w.procs[r.by].replayed
	for r.n--; r.n > 0; r.n-- {
		known |= r.op()
	}
	return known
}

// fold returns the ops that a replay of the log below upto accepts, and the violation if there is one.
func (w *modelWorld) fold(upto uint8) (view opSet, wrong string) {
	var last modelRecord
	gap := false
	for _, r := range w.log[:upto] {
		if r.epoch < last.epoch {
			continue
		}
		if r.by != last.by || r.n == 0 {
			last.n, gap = 0, gap && w.rules.gapEndsReplay
		}
		gap = gap || r.n > last.n+1 && !w.rules.replayOverGaps
		last = r
		if r.n == 0 || gap {
			continue
		}
		if known := w.knew(r); known != view {
			wrong = fmt.Sprintf("%v is applied to the ops %b, but its owner knew of %b", r, view, known)
		}
		view |= r.op()
	}
	return view, wrong
}

// check returns what a replay would get wrong now.
func (w *modelWorld) check() (wrong string) {
	view, wrong := w.fold(w.end)
	if lost := w.acknowledged &^ view; lost != 0 {
		return fmt.Sprintf("the acknowledged ops %b are not in the journal", lost)
	}
	return wrong
}

// arrive delivers message n of process i to the server.
func (w *modelWorld) arrive(i, n uint8) {
	p := &w.procs[i]
	if p.seq+n <= w.lastSeq {
		p.messages[n] = skipped
		return
	}
	if n == 0 {
		p.fence = w.end
	}
	w.lastSeq, p.messages[n] = p.seq+n, written
	w.log[w.end] = modelRecord{p.epoch, i, n}
	w.end++
}

// acknowledge reports the next op of process i to its client as durable.
func (w *modelWorld) acknowledge(i uint8) {
	p := &w.procs[i]
	p.heard++
	w.acknowledged |= modelRecord{by: i, n: p.heard}.op()
}

// each visits the world after each possible event of process i, with the violation that the event
// itself is.
func (w modelWorld) each(i uint8, visit func(next modelWorld, wrong string)) {
	event := func(change func(w *modelWorld, p *modelProcess)) {
		next := w
		change(&next, &next.procs[i])
		visit(next, "")
	}
	p := w.procs[i]
	for n := range uint8(len(p.messages)) {
		if p.messages[n] != travelling {
			continue
		}
		event(func(w *modelWorld, _ *modelProcess) { w.arrive(i, n) })
		if w.rejects > 0 && n > 0 {
			event(func(w *modelWorld, p *modelProcess) { w.rejects, p.messages[n] = w.rejects-1, rejected })
		}
		break // later ones wait for it
	}
	if p.step != stepServe {
		event(func(w *modelWorld, _ *modelProcess) { w.step(i) })
		return
	}
	if p.sent < modelOps {
		event(func(_ *modelWorld, p *modelProcess) { p.sent, p.messages[p.sent+1] = p.sent+1, travelling })
	}
	if p.heard < p.sent {
		event(func(w *modelWorld, _ *modelProcess) { w.hear(i) })
	}
	if p.heard < p.sent && w.breaks > 0 {
		event(func(w *modelWorld, p *modelProcess) { w.breaks, p.step = w.breaks-1, stepBroken })
	}
	if unknown := w.acknowledged &^ w.knew(modelRecord{by: i, n: p.sent + 1}); w.rules.fromMemory && unknown != 0 {
		visit(w, fmt.Sprintf("a question was answered by an owner that did not know of the ops %b", unknown))
	}
}

// hear takes the response to the oldest append of process i, if it has one.
func (w *modelWorld) hear(i uint8) {
	p := &w.procs[i]
	switch state := p.messages[p.heard+1]; {
	case state == travelling:
	case state == written, state == skipped && (w.rules.skippedIsDone || p.resent):
		w.acknowledge(i)
	case state == rejected && w.rules.goOnAfterError:
		p.heard++
	default:
		p.step = stepStopped
	}
}

// step takes the next step of a process that is not serving, if it can.
func (w *modelWorld) step(i uint8) {
	p := &w.procs[i]
	switch p.step {
	case stepOpen:
		p.epoch = w.lastSeq>>modelShift + 1
		p.seq, p.step = p.epoch<<modelShift, stepFence
		switch {
		case w.rules.plainNumbers:
			p.epoch, p.seq = w.lastEpoch()+1, w.lastSeq+1
		case w.rules.noEpochRecord:
			p.fence, p.step = w.end, stepReplay
		case w.rules.replayFirst:
			p.step = stepReplay0
		}
	case stepReplay0:
		p.replayed, _ = w.fold(w.end)
		p.step = stepFence
	case stepFence:
		p.messages[0], p.step = travelling, stepFencing
	case stepFencing:
		switch {
		case p.messages[0] == travelling:
		case p.messages[0] == skipped:
			*p = modelProcess{} // a newer owner exists
		case w.rules.replayFirst:
			p.step = stepServe
		default:
			p.step = stepReplay
		}
	case stepReplay:
		if w.rules.replayBehindMe {
			p.fence--
		}
		p.replayed, _ = w.fold(p.fence)
		p.step = stepServe
	case stepBroken:
		w.reconnect(i)
	}
}

// reconnect continues the epoch of process i in a new session. The real protocol does not: it starts
// over, like another process.
func (w *modelWorld) reconnect(i uint8) {
	p := &w.procs[i]
	p.step = stepStopped
	switch {
	case w.rules.resendBlindly:
		for n := p.heard + 1; n <= p.sent; n++ {
			p.messages[n] = travelling
		}
		p.step, p.resent = stepServe, true
	case w.rules.trustLast && w.lastSeq == p.seq+p.sent:
		for p.heard < p.sent {
			w.acknowledge(i)
		}
	}
}

func (w *modelWorld) lastEpoch() (epoch uint8) {
	for _, r := range w.log {
		epoch = max(epoch, r.epoch)
	}
	return epoch
}

// explore visits every reachable state, and stops at the first violation.
func explore(start modelWorld) (states int, violation string) {
	seen := map[modelWorld]bool{start: true}
	for next := []modelWorld{start}; len(next) > 0 && violation == ""; {
		w := next[len(next)-1]
		next = next[:len(next)-1]
		for i := range uint8(modelProcs) {
			w.each(i, func(c modelWorld, wrong string) {
				if wrong == "" && !seen[c] {
					seen[c], next, wrong = true, append(next, c), c.check()
				}
				if wrong != "" {
					violation = fmt.Sprintf("%s; journal %v", wrong, c.log[:c.end])
				}
			})
		}
	}
	return len(seen), violation
}

// fenceWorld returns a model with an owner, which becomes the zombie, and its successors.
func fenceWorld(rules fenceRules, takeovers int, faults modelFaults) modelWorld {
	w := modelWorld{rules: rules, breaks: faults.breaks, rejects: faults.rejects}
	w.step(0)
	w.arrive(0, 0)
	w.procs[0].step = stepServe
	for i := 1 + takeovers; i < modelProcs; i++ {
		w.procs[i].step = stepStopped
	}
	return w
}

type modelFaults struct{ breaks, rejects uint8 }

func TestFenceModel(t *testing.T) {
	testsize.Long(t)
	all := modelFaults{breaks: 1, rejects: 2}
	tests := []struct {
		name   string
		rules  fenceRules
		faults modelFaults // at most
		safe   bool
	}{
		{"epoch numbers, skipped = fenced, fence then replay up to the own record", fenceRules{}, all, true},
		{"plain numbers, otherwise the same", fenceRules{plainNumbers: true}, modelFaults{breaks: 1}, true},
		{"skipped taken for written", fenceRules{skippedIsDone: true}, modelFaults{}, false},
		{"skipped taken for written, plain numbers", fenceRules{skippedIsDone: true, plainNumbers: true}, modelFaults{}, false},
		{"skipped taken for written after a reconnect", fenceRules{resendBlindly: true}, modelFaults{breaks: 1}, false},
		{"the last sequence number taken for all before it", fenceRules{trustLast: true}, modelFaults{breaks: 1, rejects: 1}, false},
		{"replay before the fence", fenceRules{replayFirst: true}, modelFaults{}, false},
		{"no Epoch record", fenceRules{noEpochRecord: true}, modelFaults{}, false},
		{"replay up to one record less", fenceRules{replayBehindMe: true}, modelFaults{}, false},
		{"answers from memory", fenceRules{fromMemory: true}, modelFaults{}, false},
		{"responses after a rejected append", fenceRules{goOnAfterError: true}, modelFaults{rejects: 1}, false},
		{"replay over a gap", fenceRules{replayOverGaps: true}, modelFaults{rejects: 1}, false},
		{"no replay of the epochs after a gap", fenceRules{gapEndsReplay: true}, modelFaults{rejects: 1}, false},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			for takeovers := 1; takeovers < modelProcs; takeovers++ {
				states, violation := explore(fenceWorld(test.rules, takeovers, test.faults))
				t.Logf("%d takeovers: %d states %s", takeovers, states, violation)
				if test.safe && violation != "" {
					t.Errorf("%d takeovers: %s", takeovers, violation)
				}
				if !test.safe && violation == "" {
					t.Errorf("%d takeovers: the model does not see what is wrong with this", takeovers)
				}
			}
		})
	}
}
