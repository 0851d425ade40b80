//go:build e2e

package e2e

import (
	"net"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsgate/internal/testing/testcheck"
)

// A NAT forgets all connections to the topic server. The requests that meet them succeed without a retry of the client.
func TestConnectionsAreDroppedSilently(t *testing.T) {
	requireSocketFilters(t)
	t.Parallel()
	f, topicAddress := newEmptyFleet(t)
	nat := newRelay(t, topicAddress)
	f.dsn = "grpc://" + nat.address + "/local"
	_, err := f.serve("a", "--ydb-balancer=single")
	testcheck.Must(t, err)
	client := f.at("a")
	created, err := client.CreateQueue(t.Context(), &sqs.CreateQueueInput{
		QueueName: aws.String("q.fifo"), Attributes: map[string]string{"FifoQueue": "true", "ContentBasedDeduplication": "true"},
	})
	testcheck.Must(t, err)
	send := func(body string) {
		t.Helper()
		_, err := client.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: created.QueueUrl, MessageBody: &body, MessageGroupId: aws.String("g")})
		testcheck.Must(t, err)
	}
	send("before")
	nat.forget()
	send("after")

	var got []string
	testcheck.Eventually(t, 20*time.Second, "both messages arrive", func() bool {
		out, err := client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: created.QueueUrl, WaitTimeSeconds: 1})
		testcheck.Must(t, err)
		for _, m := range out.Messages {
			got = append(got, *m.Body)
			_, err := client.DeleteMessage(t.Context(), &sqs.DeleteMessageInput{QueueUrl: created.QueueUrl, ReceiptHandle: m.ReceiptHandle})
			testcheck.Must(t, err)
		}
		return len(got) >= 2
	})
	if !slices.Equal(got, []string{"before", "after"}) {
		t.Errorf("received %q", got)
	}
}

// A gateway whose calls reach no peer is not ready, and the others still use its queues.
func TestCallsToPeersAreCutOneWay(t *testing.T) {
	t.Parallel()
	f, _ := newEmptyFleet(t)
	const victim = "the-victim"
	var firewalls []*relay
	for _, name := range []string{"a", "b", victim} {
		port := freeAddress(t)
		firewall := newRelay(t, port)
		_, err := f.serve(name, "--peer-name", name, "--peer-listen", port, "--peer-advertise", firewall.address, "--peer-secret=a secret of gateways")
		testcheck.Must(t, err)
		if name != victim {
			firewalls = append(firewalls, firewall)
		}
	}
	f.agree(3)
	for _, firewall := range firewalls {
		firewall.dropCallsOf([]byte(victim))
	}
	testcheck.Eventually(t, 20*time.Second, "the victim is not ready", func() bool {
		return strings.Contains(f.notReady(victim), "cannot forward requests")
	})
	for _, queue := range strings.Fields("q0 q1 q2 q3 q4 q5 q6 q7") {
		created, err := f.at("a").CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: &queue})
		testcheck.Must(t, err)
		_, err = f.at("b").ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: created.QueueUrl})
		testcheck.Must(t, err)
	}

	for _, firewall := range firewalls {
		firewall.dropCallsOf(nil)
	}
	testcheck.Eventually(t, 20*time.Second, "all gateways are ready", func() bool {
		return f.notReady("a")+f.notReady("b")+f.notReady(victim) == ""
	})
}

// freeAddress returns an address at which nothing listens.
func freeAddress(t *testing.T) string {
	t.Helper()
	lis, err := new(net.ListenConfig).Listen(t.Context(), "tcp", ownLoopback()+":0")
	testcheck.Must(t, err)
	testcheck.Must(t, lis.Close())
	return lis.Addr().String()
}

// A gateway logs "ready" only once it can serve. Until then it names the cause, as `sqsgate check` does.
func TestReadyIsLoggedWhenTheClusterResponds(t *testing.T) {
	t.Parallel()
	f, topicAddress := newEmptyFleet(t)
	late := freeAddress(t)
	f.dsn = "grpc://" + late + "/local"
	checked := make(chan string, 1)
	go func() {
		out, _ := exec.CommandContext(t.Context(), binary, "check", "--ydb", f.dsn).CombinedOutput() // the output tells
		checked <- string(out)
	}()
	var log tail
	gateway := launch(t, "gateway", &log, "serve", "--ydb", f.dsn, "--ydb-balancer=single", "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0")
	t.Cleanup(gateway.kill)
	if out := <-checked; !strings.Contains(out, "connection refused") {
		t.Errorf("check does not name the cause:\n%s", out)
	}
	waiting := regexp.MustCompile(`unable to serve yet.* sqs=.*connection refused`)
	testcheck.Eventually(t, 10*time.Second, "the gateway names the cause", func() bool { return waiting.MatchString(log.String()) })
	if strings.Contains(log.String(), "msg=ready") {
		t.Errorf("ready without a cluster:\n%s", &log)
	}

	newRelayAt(t, late, topicAddress)
	testcheck.Eventually(t, 30*time.Second, "the gateway logs ready", func() bool { return strings.Contains(log.String(), "msg=ready sqs=") })
}
