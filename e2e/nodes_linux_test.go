//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/ydb-platform/ydb-go-genproto/Ydb_Discovery_V1"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Discovery"
	"github.com/ydb-platform/ydb-go-genproto/protos/Ydb_Operations"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/anypb"

	"sqsgate/internal/retry"
	"sqsgate/internal/testing/testcheck"
)

// nodeList is a Discovery service that keeps listing its nodes when they fail, which is the harder case for a client.
type nodeList struct {
	Ydb_Discovery_V1.UnimplementedDiscoveryServiceServer
	result Ydb_Discovery.ListEndpointsResult
}

func (l *nodeList) ListEndpoints(context.Context, *Ydb_Discovery.ListEndpointsRequest) (*Ydb_Discovery.ListEndpointsResponse, error) {
	result, err := anypb.New(&l.result)
	return &Ydb_Discovery.ListEndpointsResponse{Operation: &Ydb_Operations.Operation{Ready: true, Status: Ydb.StatusIds_SUCCESS, Result: result}}, err
}

// startNodes puts three nodes in front of a topic server, and returns the DSN at which they are discovered.
func startNodes(t *testing.T, topicAddress string) (nodes []*relay, dsn string) {
	t.Helper()
	list := new(nodeList)
	for id := range uint32(3) {
		node := newRelayAt(t, ownLoopback()+":0", topicAddress)
		nodes = append(nodes, node)
		address := netip.MustParseAddrPort(node.address)
		endpoint := &Ydb_Discovery.EndpointInfo{Address: address.Addr().String(), Port: uint32(address.Port()), NodeId: id + 1}
		list.result.Endpoints = append(list.result.Endpoints, endpoint)
	}

	lis, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	testcheck.Must(t, err)
	server := grpc.NewServer()
	Ydb_Discovery_V1.RegisterDiscoveryServiceServer(server, list)
	go func() { _ = server.Serve(lis) }() // until Stop
	t.Cleanup(server.Stop)
	return nodes, "grpc://" + lis.Addr().String() + "/local"
}

// steadyLoad passes one message at a time through each of its queues. Its clients never retry.
type steadyLoad struct {
	t      *testing.T
	cycles [12]atomic.Int64 // by queue

	mu      sync.Mutex
	slowest time.Duration // of the requests since the last report
}

// timed runs a request that must succeed.
func timed[I, O any](l *steadyLoad, request func(context.Context, *I, ...func(*sqs.Options)) (*O, error), in *I) *O {
	began := time.Now()
	out, err := request(l.t.Context(), in)
	took := time.Since(began)
	if err != nil {
		l.t.Errorf("after %v: %v", took, err)
		return new(O)
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	l.slowest = max(l.slowest, took)
	return out
}

// run uses one queue until ctx ends. Each receive must return the message that was just sent, and no other.
func (l *steadyLoad) run(ctx context.Context, index int, sender, receiver *sqs.Client) {
	create := &sqs.CreateQueueInput{QueueName: aws.String(fmt.Sprint("q", index)), Attributes: attributes{"VisibilityTimeout": "15"}}
	if index%2 == 1 {
		*create.QueueName += ".fifo"
		create.Attributes["FifoQueue"] = "true"
		create.Attributes["ContentBasedDeduplication"] = "true"
	}
	url := timed(l, sender.CreateQueue, create).QueueUrl

	for n := 0; !l.t.Failed() && retry.Wait(ctx, 200*time.Millisecond, nil); n++ {
		body := fmt.Sprint(n)
		timed(l, sender.SendMessage, &sqs.SendMessageInput{QueueUrl: url, MessageBody: &body, MessageGroupId: aws.String("g")})

		var got []types.Message
		for polls := 0; len(got) == 0 && polls < 30; polls++ { // A failover can lose a response, and its lease must then end.
			got = timed(l, receiver.ReceiveMessage, &sqs.ReceiveMessageInput{QueueUrl: url, MaxNumberOfMessages: 10, WaitTimeSeconds: 1}).Messages
		}
		if len(got) != 1 || *got[0].Body != body {
			l.t.Errorf("%s has delivered %d messages, want only message %s", *create.QueueName, len(got), body)
			return
		}

		timed(l, receiver.DeleteMessage, &sqs.DeleteMessageInput{QueueUrl: url, ReceiptHandle: got[0].ReceiptHandle})
		timed(l, sender.GetQueueAttributes, &sqs.GetQueueAttributesInput{QueueUrl: url, AttributeNames: []types.QueueAttributeName{"All"}})
		l.cycles[index].Add(1)
	}
}

// await waits until each queue has passed a number of further messages, and logs the slowest request.
func (l *steadyLoad) await(what string, cycles int64) {
	l.t.Helper()
	var targets []int64
	for i := range l.cycles {
		targets = append(targets, l.cycles[i].Load()+cycles)
	}
	for i, target := range targets {
		testcheck.Eventually(l.t, 2*time.Minute, "messages flow while "+what, func() bool { return l.t.Failed() || l.cycles[i].Load() >= target })
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	l.t.Logf("%s: the slowest request took %v", what, l.slowest.Round(100*time.Millisecond))
	l.slowest = 0
}

// Each of three nodes fails in its own way, and then returns. No request may fail, and no gateway may lose the cluster.
func TestOneBadNodeFailsNoRequest(t *testing.T) {
	requireSocketFilters(t)
	t.Parallel()
	f, topicAddress := newEmptyFleet(t)
	nodes, dsn := startNodes(t, topicAddress)
	f.dsn = dsn
	f.start("a")
	f.start("b")
	f.agree(2)

	load := &steadyLoad{t: t}
	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	for i := range load.cycles {
		clients.Go(func() { load.run(ctx, i, f.at("a"), f.at("b")) })
	}
	const untilDiscovery = 20 // These cycles take as long as a probe and a discovery.
	load.await("all nodes work", 3)

	resume := nodes[0].pause()
	load.await("a node is paused", untilDiscovery)
	resume()
	load.await("it has resumed", untilDiscovery)

	nodes[1].kill()
	load.await("a node is killed", untilDiscovery)
	newRelayAt(t, nodes[1].address, topicAddress)
	load.await("it has restarted", untilDiscovery)

	nodes[2].powerOff()
	load.await("a node drops all packets", untilDiscovery)

	if strings.Contains(f.log.String(), "YDB cluster is not responding") {
		t.Error("a gateway has become unready")
	}
}
