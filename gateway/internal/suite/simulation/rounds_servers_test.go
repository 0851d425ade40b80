package simulation_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sqsgate/gateway"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testfault"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/topicd"
)

const (
	// roundLatency is that of a distant topic server.
	roundLatency = 20 * time.Millisecond
	// roundRecovery is the time that a gateway gets to take over the subscriptions after a restart.
	roundRecovery = 3 * time.Second
	// roundTimeout limits a request that the gateway's own timeout does not cover.
	roundTimeout = 10 * time.Second
)

// roundServers are the topic server and the gateways of a round.
type roundServers struct {
	// Stack is the newest gateway.
	*teststack.Stack
	gateways []roundGateway // oldest first
	turn     atomic.Int64   // counts the requests
	fleet    *teststack.Fleet
	options  teststack.Options

	server *testserver.Server
	clock  testfault.Clock // of the topic server
	// initialTopics are the YDB topics that a deployment without queues has.
	initialTopics []string

	libraries
}

type roundGateway struct {
	*teststack.Stack
	stopTasks func()
}

func (r *round) startServers(t *testing.T) {
	server := topicd.Options{
		Profile: r.profile, Clock: &r.clock, RetentionEvery: roundRetentionEvery, BlobBytes: 1, EmptyPartitions: true,
		MemTableBytes: 256 << 10,
	}
	if r.has(distant) {
		server.Latency = roundLatency
	}
	if r.state.server != nil {
		r.state.server(&server)
	}
	r.events.Notef("profile %s", server.Profile)
	r.server = testserver.Start(t, server)

	log := new(testcheck.Log)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the gateways' log:\n%s", log)
		}
	})
	r.options = teststack.Options{SharedServer: r.server, Log: log, Gateway: func(o *gateway.Options) {
		teststack.EnforcePolicies(o)
		if r.has(signed) {
			teststack.WithKeys(t, o.Policies).Gateway(o)
		}
	}}

	if r.has(twoGateways) {
		r.fleet = teststack.NewFleet(t, teststack.FleetOptions{Server: r.server, Log: log, Gateway: r.options.Gateway, NoCooldown: true})
		r.startGateway(t)
	}
	r.startGateway(t)
	r.must(sqsCall("ListQueues", object{})) // It waits for the catalog.
	r.initialTopics = r.storedTopics()
}

func (r *round) startGateway(t testing.TB) {
	if r.fleet == nil {
		r.Stack = teststack.New(t, r.options)
	} else {
		r.fleet.Add(fmt.Sprint("gateway-", r.turn.Add(1)))
		r.fleet.AwaitMembers()
		r.Stack = r.fleet.All[len(r.fleet.All)-1].Stack
	}

	server := r.Server
	ctx, cancel := context.WithCancel(t.Context())
	var tasks sync.WaitGroup
	tasks.Go(func() { testcheck.Must(t, server.RunMoveTasks(ctx)) })
	stop := func() {
		cancel()
		tasks.Wait()
	}
	t.Cleanup(stop)
	r.gateways = append(r.gateways, roundGateway{r.Stack, stop})
}

// restart replaces the oldest gateway, and lets the new one recover.
func (r *round) restart() {
	r.replaceGateway()
	testcheck.Sleep(roundRecovery)
}

func (r *round) replaceGateway() {
	r.events.Notef("a gateway restarts")
	old := r.gateways[0]
	r.gateways = r.gateways[1:]
	ctx, cancel := context.WithTimeout(r.T.Context(), time.Second)
	defer cancel()

	switch {
	case r.fleet != nil:
		r.fleet.Kill(r.fleet.All[0])
	case r.has(crashing):
		testcheck.Must(r.T, old.Conn.Close(ctx))
	}
	old.stopTasks()
	_ = old.Server.Close(ctx) // It fails if it cannot store its writes, whose requests have failed too.
	old.StopCatalog()

	r.startGateway(r.T)
	r.forgetRequests(func(m *roundMessage) bool { return editedIDs.covers(m.edited) })
}

// route returns the gateway that gets a request, and signs the request if necessary.
func (r *round) route(service string, request *http.Request) *teststack.Stack {
	if r.has(signed) {
		r.Sign(service, "ADMIN", request)
	}
	return r.gateways[int(r.turn.Add(1))%len(r.gateways)].Stack
}

// errNoEffect marks the error of a request that has certainly changed nothing.
var errNoEffect = errors.New("no effect")

// request sends an SQS request that may be refused, and returns its result. It is safe for concurrent use.
func (r *round) request(action string, params object) (object, error) {
	request := r.Request(action, params)
	got, err := r.route("sqs", request).Do(r.T.Context(), request)
	testcheck.Must(r.T, err)

	result := object{}
	if len(got.Body) > 0 {
		testcheck.Must(r.T, json.Unmarshal(got.Body, &result))
	}
	return result, r.refusal(action, got.Status, teststack.Text(result["message"]))
}

// requestSNS is like request for SNS.
func (r *round) requestSNS(action string, params ...string) (teststack.SNSResponse, error) {
	request := r.SNSRequest(action, params...)
	got := r.route("sns", request).DoSNS(request)
	return got, r.refusal(action, got.Status, got.Text("Message"))
}

// refusal returns the error of a response, and checks that it gives a reason.
func (r *round) refusal(action string, status int, reason string) error {
	if status == http.StatusOK {
		return nil
	}
	if status == http.StatusInternalServerError || reason == "" {
		r.T.Errorf("%s has failed without a reason: %d %q", action, status, reason)
	}

	err := fmt.Errorf("%s: %d %s", action, status, reason)
	if status < http.StatusInternalServerError {
		err = fmt.Errorf("%w (%w)", err, errNoEffect)
	}
	r.events.Notef("%v", err)
	return err
}

// must makes calls that must be accepted.
func (r *round) must(calls ...roundCall) {
	r.T.Helper()
	for _, c := range calls {
		testcheck.Must(r.T, r.make(c))
	}
}
