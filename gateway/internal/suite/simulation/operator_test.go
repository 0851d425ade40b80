package simulation_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"sqsgate/gateway/admin"
	"sqsgate/gateway/operator"
	"sqsgate/gateway/overview"
	"sqsgate/internal/testing/teststack"
)

// simBatch is how many messages an operator sends between two replays.
const simBatch = 8

// simOperator sends messages to a queue without consumers, and deletes, moves, releases and replays them
// at random gateways.
type simOperator struct {
	w                     *simulation
	rnd                   *rand.Rand
	queue, moved, replays string
	url                   string
	fifo                  bool
	sent                  []string          // bodies, in order
	actions               map[string]string // by body; "" = none
}

func (w *simulation) newOperators() (list []*simOperator) {
	for i, suffix := range []string{"", ".fifo"} {
		o := &simOperator{
			w: w, rnd: source(uint64(40+i), w.faults.Uint64()), fifo: suffix != "", actions: make(map[string]string),
			queue: "desk" + suffix, moved: "desk-moved" + suffix, replays: "desk-replays" + suffix,
		}
		o.url = w.All[0].CreateQueue(o.queue, teststack.Sharded(o.queue, 1+i, "DelaySeconds", "900"))
		w.All[0].CreateQueue(o.moved, teststack.Sharded(o.moved, 1))
		w.All[0].CreateQueue(o.replays, teststack.Sharded(o.replays, 1))
		list = append(list, o)
	}
	return list
}

// retry repeats a request at random gateways until it succeeds.
func (o *simOperator) retry(what string, request func(context.Context, *overview.Overview) error) {
	var err error
	for range 100 {
		m, over := o.w.pick(o.rnd)
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		err = request(ctx, m.Server.Overview())
		cancel()
		over()
		o.w.h.note("%s in %s at %s: %v", what, o.queue, m.Name, err)
		if err == nil {
			return
		}
		if o.w.graceful && !errors.Is(err, admin.ErrConflict) {
			break
		}
		teststack.Sleep(context.Background(), time.Second)
	}
	o.w.T.Errorf("%s in %s: %v%s", what, o.queue, err, o.w.h.story())
}

func (o *simOperator) work(ctx context.Context) {
	for n := 0; teststack.Sleep(ctx, time.Duration(o.rnd.IntN(1500))*time.Millisecond); n++ {
		batch := fmt.Sprintf("<%d>", n/simBatch)
		body := fmt.Sprintf("%s %d.", batch, n)
		in := object{"QueueUrl": o.url, "MessageBody": body, "MessageGroupId": teststack.GroupInShard(n%2, 2)}
		if o.w.call(context.Background(), o.rnd, new(ask), "SendMessage", in) != nil { // Otherwise it may arrive at any time.
			o.sent = append(o.sent, body)
			o.edit(body, []string{"", operator.Delete, operator.Delete, operator.Redrive, operator.Release}[o.rnd.IntN(5)])
		}
		if n%simBatch == simBatch-1 {
			o.retry("replay "+batch, func(ctx context.Context, at *overview.Overview) error {
				query := admin.MessageQuery{Selection: admin.Selection{Contains: batch}}
				_, err := at.StartReplay(ctx, o.queue, admin.ReplayRequest{MessageQuery: query, To: o.replays, Rate: 1})
				return err
			})
			o.actions[batch] = "replay"
			o.w.hit("operator: replay", 1)
		}
	}
}

func (o *simOperator) edit(body, action string) {
	o.actions[body] = action
	if action == "" {
		return
	}
	e := admin.Edit{Action: action, MessageQuery: admin.MessageQuery{Selection: admin.Selection{Contains: body}}}
	if action == operator.Redrive {
		e.To = o.moved
	}
	o.retry(action+" "+body, func(ctx context.Context, at *overview.Overview) error {
		for e.PageToken = ""; ; {
			result, err := at.EditMessages(ctx, o.queue, e)
			if err != nil {
				return err
			}
			o.w.hit("operator: "+action, result.Changed)
			if result.NextPageToken == "" {
				return nil
			}
			e.PageToken = result.NextPageToken
		}
	})
}

// check compares the three queues with what the operator has done.
func (o *simOperator) check() {
	w := o.w
	w.All[0].AwaitReplay(o.queue)
	left := make(map[string]operator.Message)
	for _, m := range w.All[0].PeekMessages(o.queue + "/messages?limit=1000").Messages {
		left[m.Body.Text] = m
	}
	moved := make(map[string]int)
	for _, m := range w.readTopic("/local/" + o.moved) {
		moved[string(m.Data)]++
	}
	// A start that got no response may have run too, so the copies are counted for each replay.
	replays, copied := make(map[string][]string), make(map[string]bool)
	for _, m := range w.readTopic("/local/" + o.replays) {
		id := strings.Split(m.ProducerID, "/")[1]
		if i := slices.Index(o.sent, string(m.Data)); slices.ContainsFunc(replays[id], func(earlier string) bool {
			j := slices.Index(o.sent, earlier)
			return j == i || o.fifo && j > i && (earlier[len(earlier)-2]-m.Data[len(m.Data)-2])%2 == 0
		}) {
			w.T.Errorf("%s in %s follows %q", m.Data, o.replays, replays[id])
		}
		replays[id], copied[string(m.Data)] = append(replays[id], string(m.Data)), true
	}
	for _, body := range o.sent {
		action := o.actions[body]
		batch, _, _ := strings.Cut(body, " ")
		m, present := left[body]
		visible := action == operator.Release || time.Since(o.w.h.serverClock.RightTime(m.Arrived)) >= 900*time.Second
		switch {
		case present != (action == "" || action == operator.Release), m.ReceiveCount > 0, present && visible != (m.State == operator.StateVisible):
			w.T.Errorf("%s in %s is %+v after %q%s", body, o.queue, m, action, w.h.story())
		case moved[body] > 1 || (moved[body] == 1) != (action == operator.Redrive):
			w.T.Errorf("%s was moved %d times after %q%s", body, moved[body], action, w.h.story())
		case copied[body] != (action == operator.Delete && o.actions[batch] != ""):
			w.T.Errorf("%s of %s: replayed is %v after %q%s", body, o.queue, copied[body], action, w.h.story())
		}
	}
}
