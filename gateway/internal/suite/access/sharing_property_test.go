package access_test

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"sqsgate/gateway"
	"sqsgate/gateway/auth/sigv4"
	"sqsgate/gateway/catalog"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testsize"
	"sqsgate/internal/testing/teststack"
)

var (
	sharingFirst = flag.Uint64("sharing.first", 1, "first seed of TestSharingProperty")
	sharingSeeds = flag.Uint64("sharing.seeds", defaultSharingSeeds, "number of seeds of TestSharingProperty")
)

const (
	defaultSharingSeeds = 20
	sharingSteps        = 300
)

// TestSharingProperty lets random keys make random calls on a few queues and SNS topics that share YDB topics.
// After each call it reads the YDB topics, and checks against the oracle in sharing_model_test.go that:
//
//   - no message reaches a key that may not read it, directly or over a route that the key has set up;
//   - no key writes into a queue that it may not send to, directly or over such a route;
//   - that also holds for a queue that is created after the route, and no route ends on its own YDB topic;
//   - with AutoCreateConsumer, a queue appears only through a call of a key that may create it, and never through
//     an SNS delivery;
//   - only an administrator of a shared YDB topic changes its policies and its settings;
//   - no permitted send or receive is denied.
//
// With the default seeds it also fails if one of the cases in sharingCases never occurred.
func TestSharingProperty(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	var hits testfault.Hits
	for seed := *sharingFirst; seed < *sharingFirst+*sharingSeeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { runSharing(t, seed, &hits) })
	}
	if hits.Count("seed") >= defaultSharingSeeds {
		hits.Require(t, sharingCases...)
	}
}

var sharingCases = []string{
	"received through a shared queue", "received by a grant for one consumer", "receive barred by another's Deny",
	"sent through a shared queue", "send lacks a grant on another", "send barred by another's Deny",
	"published to a shared topic", "publish lacks a grant on another", "publish barred by another's Deny",
	"joined a topic", "join denied", "changed a shared policy", "change of a shared policy denied",
	"changed a shared setting", "change of a shared setting denied", "diversion denied",
	"diversion of a subscription denied", "redrive policy allowed by its source",
	"added a consumer by a lookup", "lookup may not add a consumer", "route lacks the path", "route to its own topic rejected",
	"copied to a later queue",
	"copied by redrive policy", "copied by move task", "copied by subscription", "copied by subscription's redrive policy",
}

// sharingRun is one seed.
type sharingRun struct {
	sharingModel
	t       *testing.T
	stack   *teststack.Stack
	random  *rand.Rand
	hits    *testfault.Hits
	keys    []*actor // the first has all rights
	history []string
	// addsConsumers is the catalog's AutoCreateConsumer.
	addsConsumers bool
	// succeeded means that a call of this step has succeeded.
	succeeded bool
	// planned calls replace the random ones, and use only the YDB topic at the path focus.
	planned []func()
	focus   string

	subscriptions []subscribed
	// contents holds the bodies in each existing YDB topic after the previous step.
	contents map[string][]string
	written  map[string]string // the path to which each body was sent, until it is seen there
	ended    []string          // prefixes of the names of routes that end with this step
	closing  []string          // the routes that were permitted until the call that has just returned
}

// subscribed is an SNS subscription.
type subscribed struct {
	arn   string
	topic *resource
}

func runSharing(t *testing.T, seed uint64, hits *testfault.Hits) {
	mode := []string{"enforce", "off", "enforce", "enforce", "audit", "enforce"}[seed%6]
	w := &sharingRun{
		sharingModel: sharingModel{
			appliesDenies: mode != "off", appliesAllows: mode == "enforce",
			queues: map[string]*resource{}, topics: map[string]*resource{}, routes: map[string]route{},
		},
		random: rand.New(rand.NewPCG(seed, 0)), hits: hits,
		contents: map[string][]string{}, written: map[string]string{},
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(strings.Join(w.history, "\n"))
		}
	})

	verifier, err := sigv4.New(sigv4.Options{OtherServices: []string{"sns"}, Keys: w.generateKeys()})
	testcheck.Must(t, err)
	p := teststack.WithPolicies(t, mode, func(o *gateway.Options) { o.Auth = verifier })
	w.addsConsumers = seed%4 < 2
	p.Catalog = func(o *catalog.Options) { o.AutoCreateConsumer = w.addsConsumers }
	teststack.Run(t, p, func(t *testing.T, s *teststack.Stack) {
		w.t = t
		w.stack = s
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { testcheck.Must(t, s.Server.RunMoveTasks(ctx)) })
		defer running.Wait()
		defer stop()
		w.note("policies: %s; lookups add consumers: %t", mode, w.addsConsumers)
		for range sharingSteps {
			w.step()
		}
	})
	hits.Add("seed", 1)
}

func oneOf[T any](w *sharingRun, list ...T) T { return list[w.random.IntN(len(list))] }

func (w *sharingRun) chance(percent int) bool { return w.random.IntN(100) < percent }

// generateKeys returns a key with all rights, one that only policies can restrict, and three with random rights.
func (w *sharingRun) generateKeys() (keys []sigv4.Key) {
	w.keys = []*actor{{name: "ADMIN"}, {name: "BROAD"}}
	for _, name := range []string{"ANN", "BOB", "CAT"} {
		a := &actor{name: name}
		a.queues = oneOf(w, nil, []string{"a", "c"}, []string{"a@x", "c"}, []string{"a@", "b"}, []string{"a@y", "b@x", "c"})
		a.topics = oneOf(w, nil, nil, []string{"t"})
		if w.chance(65) {
			a.actions = []string{
				"GetQueueUrl", "DeleteQueue", "DeleteMessage", "StartMessageMoveTask", "AddPermission", "RemovePermission",
				"sns:CreateTopic", "sns:DeleteTopic", "sns:SetSubscriptionAttributes", "sns:AddPermission", "sns:RemovePermission",
			}
			if w.chance(75) {
				a.actions = append(a.actions, "CreateQueue")
			}
			for _, action := range slices.Concat(queueActions[:everyPower], topicActions[:everyPower]) {
				if w.chance(60) {
					a.actions = append(a.actions, action)
				}
			}
		}
		w.keys = append(w.keys, a)
	}
	for _, a := range w.keys {
		w.note("key %s: queues %q, topics %q, actions %q (an empty list allows all)", a.name, a.queues, a.topics, a.actions)
		keys = append(keys, sigv4.Key{AccessKeyID: a.name, Secret: "hush", Queues: orEvery(a.queues), Topics: orEvery(a.topics), Actions: a.actions})
	}
	return keys
}

func orEvery(prefixes []string) []string {
	if prefixes == nil {
		return []string{"*"}
	}
	return prefixes
}

func (w *sharingRun) note(format string, args ...any) {
	w.history = append(w.history, fmt.Sprintf(format, args...))
}

// require ends the seed unless the property holds.
func (w *sharingRun) require(holds bool, format string, args ...any) {
	w.t.Helper()
	if !holds {
		w.t.Fatalf("violation: "+format, args...)
	}
}

func (w *sharingRun) count(name string, occurred bool) {
	if occurred {
		w.hits.Add(name, 1)
	}
}

// call makes the next planned call, or else a random one.
func (w *sharingRun) call() {
	if len(w.planned) > 0 {
		next := w.planned[0]
		w.planned = w.planned[1:]
		next()
		return
	}
	w.focus = ""
	oneOf(w,
		w.createQueue, w.createQueue, w.createQueue, w.createQueue, w.setPolicy, w.setPolicy, w.setPolicy, w.setSpeed, w.setRedrive, w.setRedrive,
		w.permit, w.remove, w.createTopic, w.createTopic, w.subscribe, w.subscribe, w.setDeadLetters, w.setDeadLetters, w.move, w.move,
		w.createForeignTopic, w.createForeignTopic, w.createForeignTopic, w.send, w.send, w.publish, w.receive, w.receive,
		w.lookUp, w.lookUp, w.divertToConsumer,
	)(oneOf(w, w.keys...))
}

func (w *sharingRun) step() {
	w.succeeded = false
	open := w.permittedRoutes()
	w.call()
	if !w.succeeded {
		return // the next observation shows any effect of a failed call
	}

	// A call that denies a route first delivers what waits for it. Nothing may follow once the call has returned.
	stillOpen := w.permittedRoutes()
	w.closing = slices.DeleteFunc(open, func(name string) bool { return slices.Contains(stillOpen, name) })
	if len(w.closing) > 0 {
		w.observe()
		w.closing = nil
	}

	testcheck.Elapse(50 * time.Millisecond)
	w.observe()
	for _, prefix := range w.ended {
		maps.DeleteFunc(w.routes, func(name string, _ route) bool { return strings.HasPrefix(name, prefix) })
	}
	w.ended = nil
}

func (w *sharingRun) permittedRoutes() (names []string) {
	for name, r := range w.routes {
		if w.permits(r) {
			names = append(names, name)
		}
	}
	return names
}

// observe reads the YDB topics, and requires a permitted cause for each new message.
func (w *sharingRun) observe() {
	unknown := w.unexplainedQueues()
	w.require(len(unknown) == 0, "the queues %q have appeared without a call", unknown)
	before := maps.Clone(w.contents)
	for _, path := range []string{"a", "b", "c", snsDirectory + "t", snsDirectory + "u"} {
		if w.stack.DescribeYDBTopic("/local/"+path) == nil {
			delete(w.contents, path)
			continue
		}
		w.contents[path] = nil
		for _, m := range w.stack.ReadRecords("/local/"+path, 0) {
			w.contents[path] = append(w.contents[path], string(m.Data))
		}
	}
	for path, bodies := range w.contents {
		for _, body := range bodies[len(before[path]):] {
			w.explain(path, body)
		}
	}
}

// unexplainedQueues returns the queues that the catalog has and the oracle lacks.
func (w *sharingRun) unexplainedQueues() (names []string) {
	for _, name := range sharingQueues {
		if w.queues[name] == nil && w.stack.Catalog.Has(name) {
			names = append(names, name)
		}
	}
	return names
}

// explainQueues requires that the queues that a call has added by a lookup are permitted, and tells the oracle of them.
func (w *sharingRun) explainQueues(a *actor) {
	for _, name := range w.unexplainedQueues() {
		q := w.queue(name)
		_, joins := w.contents[q.path]
		w.require(w.addsConsumers && joins && w.mayJoin(a, q), "a lookup by %s has added the queue %s", a.name, name)
		w.count("added a consumer by a lookup", a != w.keys[0])
		w.queues[name] = q
	}
}

// requireMayAddTarget requires that a subscriber may create its queue if that is missing, because the call would have
// added the queue to an existing YDB topic.
func (w *sharingRun) requireMayAddTarget(a *actor, q *resource) {
	if w.addsConsumers {
		permitted := w.queues[q.name] != nil || w.mayJoin(a, q)
		w.require(permitted, "a subscription by %s may add the queue %s", a.name, q.name)
	}
}

// explain requires that a new message in a YDB topic was sent there, or has come over a permitted route.
func (w *sharingRun) explain(path, body string) {
	if w.written[body] == path {
		delete(w.written, body)
		return
	}
	permitted := false
	var candidates []string
	for name, r := range w.routes {
		if r.to == path && slices.Contains(w.contents[r.from], body) {
			candidates = append(candidates, name)
			w.count("copied by "+r.kind, w.permits(r))
			w.count("copied to a later queue", slices.ContainsFunc(w.on(path), func(q *resource) bool { return !slices.Contains(r.present, q.name) }))
			permitted = permitted || w.permits(r) || slices.Contains(w.closing, name)
		}
	}
	w.require(permitted, "%s has reached the YDB topic %s, but none of these routes is permitted: %q", body, path, candidates)
}
