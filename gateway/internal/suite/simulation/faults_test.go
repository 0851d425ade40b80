package simulation_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"

	"sqsgate/consumer/journal"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/sns/entry"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

// simFault is a kind of fault. inject calls hit, at once or later, with the number of calls or sessions
// that the fault has affected. Hits that only the topic server sees are counted by serverHit.
type simFault struct {
	kind   string
	inject func(hit func(n int))
}

// simOverdue is how long a gateway may keep a call open that gets no response, unless a quota can explain that.
const simOverdue = 15 * time.Second

// simRounds is how often a seed injects a fault that does not hit.
const simRounds = 8

// disturb injects every kind of fault in random order, repeats those that did not hit, and repairs all of them.
func (w *simulation) disturb() {
	w.control.OnOverdueBy(testserver.OverdueLimits(simOverdue), func(what string) { w.T.Error(what) })
	deck := slices.Concat(w.processFaults(), w.processFaults(), w.networkFaults(), w.topicFaults(), w.callFaults(), w.membershipFaults(), w.staleFaults(), w.descriptionFaults())
	pace := time.Duration(1+w.faults.IntN(4)) * time.Second
	for round := range simRounds {
		w.faults.Shuffle(len(deck), func(i, j int) { deck[i], deck[j] = deck[j], deck[i] })
		for _, f := range deck {
			w.pause(pace)
			w.h.note("fault: %s", f.kind)
			w.hit(f.kind, 0)
			f.inject(func(n int) { w.hit(f.kind, n) })
			// A repeated fault gets time to hit, because the calls that it needs may be rare.
			for waited := 0; round > 0 && waited < 6 && w.hits.Count(f.kind) == 0; waited++ {
				teststack.Sleep(context.Background(), time.Second)
			}
		}
		deck = slices.DeleteFunc(deck, func(f simFault) bool { return w.hits.Count(f.kind) > 0 })
	}
	for _, mend := range w.mends {
		mend()
	}
}

func (w *simulation) hit(kind string, n int) {
	w.hits.Add(kind, n)
	w.allHits.Add(kind, n)
}

// serverHit counts a hit under the kind that its fault has in the deck.
func (w *simulation) serverHit(h topicd.Hit) {
	switch h.Fault {
	case "HoldAcks", "RejectWrite":
		w.hit(h.Fault+" "+w.targetOf(h.Path), 1)
	case "IncompleteDescriptions", "FailLookups", "StaleDescriptions":
		w.hit(h.Fault, 1)
	default:
		w.hit(h.Fault+" "+h.Method, 1)
	}
	if h.Fault != "ThrottleWrites" { // it blocks only queues without consumers, and outlasts the other faults
		w.lastServerHit.Store(time.Now().UnixNano())
	}
}

// pause waits for a random time.
func (w *simulation) pause(maxDelay time.Duration) {
	teststack.Sleep(context.Background(), time.Duration(w.faults.Int64N(int64(maxDelay))))
}

// later repairs a fault after a random time.
func (w *simulation) later(maxDelay time.Duration, what string, mend func()) {
	d := time.Duration(w.faults.Int64N(int64(maxDelay)))
	w.h.note("%s for %v", what, d)
	w.mends = append(w.mends, mend)
	time.AfterFunc(d, mend)
}

// pair returns two different gateways.
func (w *simulation) pair() (m, other *teststack.FleetMember) {
	order := w.faults.Perm(len(w.All))
	return w.All[order[0]], w.All[order[1]]
}

// processFaults stop or pause a gateway.
func (w *simulation) processFaults() []simFault {
	stop := func(how func(*teststack.FleetMember)) func(func(int)) {
		return func(hit func(int)) {
			if len(w.All) < 3 {
				w.join()
				w.pause(3 * time.Second)
			}
			m, _ := w.pair()
			how(m)
			hit(int(m.YDBLink.Broken.Load()))
			w.restart(m)
		}
	}
	stall := simFault{"stall a gateway", func(hit func(int)) {
		m, _ := w.pair()
		opens := []func(){m.YDBLink.HoldCounting(func() { hit(1) })}
		w.eachWay(m.Name, func(g *teststack.Link) { opens = append(opens, g.Hold()) })
		w.later(6*time.Second, m.Name+" is stalled", func() {
			for _, open := range opens {
				open()
			}
		})
	}}
	return []simFault{{"kill a gateway", stop(w.kill)}, {"stop a gateway", stop(w.leave)}, stall, stall}
}

// networkFaults affect the links of one gateway.
func (w *simulation) networkFaults() []simFault {
	return []simFault{
		{"cut the link to the topic server", func(hit func(int)) {
			m, _ := w.pair()
			before := m.YDBLink.Broken.Load()
			m.YDBLink.Cut()
			w.later(6*time.Second, m.Name+" is cut off from the topic server", sync.OnceFunc(func() {
				hit(int(m.YDBLink.Broken.Load() - before))
				if !m.Dead.Load() {
					m.YDBLink.Mend()
				}
			}))
		}},
		{"hold the link to the topic server", func(hit func(int)) {
			m, _ := w.pair()
			w.later(6*time.Second, "nothing passes from "+m.Name+" to the topic server", m.YDBLink.HoldCounting(func() { hit(1) }))
		}},
		{"hold a peer link in one direction", func(hit func(int)) {
			m, other := w.pair()
			w.later(6*time.Second, "nothing passes from "+m.Name+" to "+other.Name, w.Net.Link(m.Name, other.Name).HoldCounting(func() { hit(1) }))
		}},
		{"hold a peer link in both directions", func(hit func(int)) {
			m, other := w.pair()
			there := w.Net.Link(m.Name, other.Name).HoldCounting(func() { hit(1) })
			back := w.Net.Link(other.Name, m.Name).HoldCounting(func() { hit(1) })
			w.later(6*time.Second, "nothing passes between "+m.Name+" and "+other.Name, func() { there(); back() })
		}},
		{"deliver peer requests late", w.delayPeerRequests},
		{"deliver peer requests late", w.delayPeerRequests},
		{"refuse peer connections", func(hit func(int)) {
			m, other := w.pair()
			before := w.Net.Rejected.Load()
			w.Net.Reject(m.Name, other.Name, true)
			for _, g := range []*teststack.Link{w.Net.Link(m.Name, other.Name), w.Net.Link(other.Name, m.Name)} {
				g.Cut()
				g.Mend()
			}
			w.later(6*time.Second, m.Name+" and "+other.Name+" refuse each other", sync.OnceFunc(func() {
				w.Net.Reject(m.Name, other.Name, false)
				hit(int(w.Net.Rejected.Load() - before))
			}))
		}},
	}
}

var errWithheld = errors.New("the connection has stalled")

// lateRequest returns a function that delivers a request whose sender has given up. The end of its connection
// follows a second later.
func lateRequest(m *teststack.FleetMember, from string, request []byte) (arrive func()) {
	request = slices.Clone(request)
	return func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if !m.Dead.Load() {
			_, _ = m.Server.PeerHandler(ctx, from, request) // nobody waits for the response
		}
	}
}

// delayPeerRequests fails every third request between gateways, of any kind, and delivers it after its retry.
func (w *simulation) delayPeerRequests(hit func(int)) {
	filter := new(teststack.PeerFilter(func(to *teststack.FleetMember, from string, request []byte) error {
		w.mu.Lock()
		withheld := w.rnd.IntN(3) == 0
		delay := time.Duration(w.rnd.IntN(5000)) * time.Millisecond
		w.mu.Unlock()
		if !withheld {
			return nil
		}
		hit(1)
		arrive := lateRequest(to, from, request)
		w.background.Go(func() {
			teststack.Sleep(context.Background(), delay)
			arrive()
		})
		return errWithheld
	}))
	w.OnPeer.Store(filter)
	w.later(6*time.Second, "peer requests arrive late", func() { w.OnPeer.CompareAndSwap(filter, nil) })
}

// simTargets are the kinds of topics that faults aim at.
var simTargets = []string{"queue", "queue journal", "SNS topic", "SNS topic journal", "subscribed queue", "catalog"}

// aimAt adds the topic and the journal of a catalog entry to the paths that faults aim at.
func (w *simulation) aimAt(name, topicTarget, journalTarget string) {
	q := w.entry(name)
	w.paths[topicTarget] = append(w.paths[topicTarget], q.Topic)
	w.paths[journalTarget] = append(w.paths[journalTarget], journal.FlatPath(teststack.StateRoot, strings.TrimPrefix(q.Topic, "/local"), q.Consumer, q.Incarnation))
}

// entry returns a queue or a subscription from the catalog.
func (w *simulation) entry(name string) catalog.Queue {
	get := w.All[0].Catalog.Get
	if entry.Is(name) {
		get = w.All[0].Catalog.SNS().Get
	}
	q, err := get(w.T.Context(), name)
	if err != nil {
		w.T.Fatalf("%s: %v%s", name, err, w.h.story())
	}
	return q
}

func (w *simulation) targetOf(path string) string {
	return simTargets[slices.IndexFunc(simTargets, func(target string) bool { return slices.Contains(w.paths[target], path) })]
}

// topicFaults affect the sessions of one topic. Nothing ends a silent session but its gateway, and the
// seed fails if the gateway does not.
func (w *simulation) topicFaults() (list []simFault) {
	for _, target := range simTargets {
		if len(w.paths[target]) == 0 {
			continue
		}
		add := func(fault string, inject func(path string, hit func(int))) {
			list = append(list, simFault{fault + " " + target, func(hit func(int)) {
				path := w.paths[target][w.faults.IntN(len(w.paths[target]))]
				w.h.note("its path is %s", path)
				inject(path, hit)
			}})
		}
		add("KillSessions", func(path string, hit func(int)) { hit(w.control.KillSessions(path)) })
		add("HoldAcks", func(path string, _ func(int)) {
			w.later(3*time.Second, "no acknowledgements", w.control.HoldAcks(path))
		})
		add("Silence StreamWrite", func(path string, hit func(int)) { hit(w.control.Silence("StreamWrite", path)) })
		if strings.HasSuffix(target, "journal") || target == "subscribed queue" { // it is read only for an instant, which is left to SilenceAfter
			add("RejectWrite", func(path string, _ func(int)) {
				w.later(3*time.Second, "a write is rejected", w.control.RejectWrite(path))
			})
		} else {
			add("Silence StreamRead", func(path string, hit func(int)) { hit(w.control.Silence("StreamRead", path)) })
		}
	}
	return append(list, simFault{"Silence a directory", func(hit func(int)) {
		stream, scope := []string{"StreamRead", "StreamWrite"}[w.faults.IntN(2)], []string{teststack.StateRoot, ""}[w.faults.IntN(2)]
		w.h.note("every %s in %q goes silent", stream, scope)
		hit(w.control.Silence(stream, scope))
	}})
}

// callFaults fail the next calls of a method, or leave them without a response.
func (w *simulation) callFaults() (list []simFault) {
	for _, method := range []string{"StreamRead", "StreamWrite", "DescribeTopic", "DescribeConsumer", "CreateTopic", "AlterTopic", "DropTopic"} {
		list = append(list,
			simFault{"Fail " + method, func(func(int)) { w.control.Fail(method, 2, Ydb.StatusIds_UNAVAILABLE) }},
			simFault{"Stall " + method, func(func(int)) {
				w.mends = append(w.mends, w.control.Stall(method, "", 1))
			}})
	}
	for _, stream := range []string{"StreamRead", "StreamWrite"} {
		list = append(list, simFault{"SilenceAfter " + stream, func(func(int)) {
			n := 2 + w.faults.IntN(3) // after the init request and its response
			w.later(6*time.Second, fmt.Sprintf("silence after %d messages", n), w.control.SilenceAfter(stream, "", n))
		}})
	}
	return append(list, simFault{"slow alters", func(hit func(int)) {
		before := w.control.Calls("AlterTopic")
		w.control.SlowAlters(time.Second)
		w.later(6*time.Second, "alters are slow", sync.OnceFunc(func() {
			w.control.SlowAlters(0)
			hit(w.control.Calls("AlterTopic") - before)
		}))
	}})
}

// silenceAll makes every session go silent, as the last fault, and gives the gateways time to recover.
// The clients must still be running: a silent write session is found only when it is used.
func (w *simulation) silenceAll() {
	w.h.note("every session goes silent")
	w.hit("Silence everything", w.control.Silence("StreamRead", "")+w.control.Silence("StreamWrite", ""))
	teststack.Sleep(context.Background(), simOverdue)
}

// comeAndGo lets gateways join and leave for up to 90 s. At least two remain.
func (w *simulation) comeAndGo() {
	for until := time.Now().Add(time.Duration(30+w.faults.IntN(60)) * time.Second); time.Now().Before(until); {
		w.pause(6 * time.Second)
		if n := len(w.All); n < 3 || n < 4 && w.faults.IntN(3) == 0 {
			w.join()
			continue
		}
		m, _ := w.pair()
		w.leave(m)
		w.restart(m)
	}
}

// restart usually replaces a stopped gateway under the same name.
func (w *simulation) restart(m *teststack.FleetMember) {
	if w.faults.IntN(3) > 0 {
		w.pause(3 * time.Second)
		w.start(m.Name)
	}
	w.h.note("%d gateways", len(w.All))
}
