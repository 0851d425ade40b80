package gateway_test

import (
	"context"
	"fmt"
	"time"

	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
)

// simOverdue is how long a gateway may keep a call open that gets no response.
const simOverdue = 15 * time.Second

// disturb injects faults until ctx ends, and repairs all of them.
func (w *simulation) disturb(ctx context.Context) {
	w.control.OnOverdue(simOverdue, func(what string) { w.t.Error(what) })
	var mends []func()
	later := func(most time.Duration, what string, mend func()) {
		d := time.Duration(w.faults.Int64N(int64(most)))
		w.h.note("%s for %v", what, d)
		mends = append(mends, mend)
		time.AfterFunc(d, mend)
	}
	for rest(ctx, time.Duration(w.faults.IntN(6000))*time.Millisecond) {
		if w.graceful || w.faults.IntN(4) == 0 {
			w.comeAndGo()
			continue
		}
		if w.faults.IntN(4) == 0 {
			w.silence(later)
			continue
		}
		if w.faults.IntN(4) == 0 {
			w.disturbMembership()
			continue
		}
		m := w.all[w.faults.IntN(len(w.all))]
		other := w.all[w.faults.IntN(len(w.all))]
		there, back := w.net.way(m.name, other.name), w.net.way(other.name, m.name)
		switch w.faults.IntN(10) {
		case 0, 1, 2:
			opens := []func(){m.topics.hold()}
			w.eachWay(m.name, func(g *gate) { opens = append(opens, g.hold()) })
			later(6*time.Second, m.name+" stands still", func() {
				for _, open := range opens {
					open()
				}
			})
		case 3:
			m.topics.cut()
			later(6*time.Second, m.name+" is cut off from the topics", m.topics.mend)
		case 4:
			later(6*time.Second, m.name+" does not get through to the topics", m.topics.hold())
		case 5:
			later(6*time.Second, "nothing passes from "+m.name+" to "+other.name, there.hold())
		case 6:
			one, two := there.hold(), back.hold()
			later(6*time.Second, "nothing passes between "+m.name+" and "+other.name, func() { one(); two() })
		case 7:
			w.net.reject(m.name, other.name, true)
			there.cut()
			there.mend()
			back.cut()
			back.mend()
			later(6*time.Second, m.name+" and "+other.name+" refuse each other", func() { w.net.reject(m.name, other.name, false) })
		case 8:
			path := w.topic()
			w.h.note("%d sessions of %s are killed", w.control.KillSessions(path), path)
		case 9:
			if w.faults.IntN(2) == 0 {
				path := w.topic()
				later(3*time.Second, "nothing is acknowledged by "+path, w.control.HoldAcks(path))
				continue
			}
			methods := []string{"StreamRead", "StreamWrite", "DescribeTopic", "CreateTopic", "DropTopic"}
			method := methods[w.faults.IntN(len(methods))]
			w.h.note("%s fails twice", method)
			w.control.Fail(method, 2, Ydb.StatusIds_UNAVAILABLE)
		}
	}
	for _, mend := range mends {
		mend()
	}
}

// silence leaves calls without a response, or makes sessions go silent. Nothing ends them but
// the gateways, and the seed fails if they do not.
func (w *simulation) silence(later func(most time.Duration, what string, mend func())) {
	queue := "/local/" + w.queues[w.faults.IntN(len(w.queues))].name
	scopes := []string{queue, "/local/sqsgate/members", "/local/sqsgate/catalog", "/local/sqsgate", ""}
	scope := scopes[w.faults.IntN(len(scopes))]
	stream := []string{"StreamRead", "StreamWrite"}[w.faults.IntN(2)]
	switch w.faults.IntN(3) {
	case 0:
		w.h.note("%d %s of %q go silent", w.control.Silence(stream, scope), stream, scope)
	case 1:
		methods := []string{"StreamRead", "StreamWrite", "DescribeTopic", "DescribeConsumer", "CreateTopic", "DropTopic"}
		method := methods[w.faults.IntN(len(methods))]
		later(6*time.Second, "no response to the next "+method, w.control.Stall(method, "", 1))
	case 2:
		n := 2 + w.faults.IntN(3) // after the init request and its response
		later(6*time.Second, fmt.Sprintf("silence after %d messages of a %s", n, stream), w.control.SilenceAfter(stream, "", n))
	}
}

// silenceAll makes every session go silent, as the last fault, and gives the gateways time to recover.
// The clients must still be running: a silent write session is found only when it is used.
func (w *simulation) silenceAll() {
	w.h.note("%d sessions go silent", w.control.Silence("StreamRead", "")+w.control.Silence("StreamWrite", ""))
	rest(context.Background(), simOverdue)
}

func (w *simulation) topic() string {
	q := w.queues[w.faults.IntN(len(w.queues))].name
	paths := []string{"/local/" + q, "/local/sqsgate/catalog", "/local/sqsgate/journal/" + q + "/ydb-sqs-consumer"}
	return paths[w.faults.IntN(len(paths))]
}

// comeAndGo adds a gateway, removes one, or replaces one under the same name. At least two remain.
func (w *simulation) comeAndGo() {
	n := len(w.all)
	if n < 3 || n < 4 && w.faults.IntN(3) == 0 {
		w.join()
		return
	}
	m := w.all[w.faults.IntN(n)]
	if w.graceful || w.faults.IntN(2) == 0 {
		w.leave(m)
	} else {
		w.kill(m)
	}
	if w.faults.IntN(3) > 0 {
		rest(context.Background(), time.Duration(w.faults.IntN(3000))*time.Millisecond)
		w.start(m.name)
	}
	w.h.note("%s", fmt.Sprint(len(w.all), " gateways"))
}
