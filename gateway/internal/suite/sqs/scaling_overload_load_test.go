package sqs_test

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/smithy-go"

	"sqsgate/gateway"
	"sqsgate/internal/testing/testcheck"
	"sqsgate/internal/testing/testserver"
	"sqsgate/internal/testing/teststack"
	"sqsgate/partition"
	"sqsgate/topicd"
)

// This file runs the workloads of scaling_overload_test.go with the AWS SDK, in virtual time.

const (
	overloadSpeed = 32 << 10 // the write speed of a partition, in bytes per second
	overloadBody  = 1024     // the size of a body if that speed is enforced
	// overloadSpeedInMessages is how many such messages a partition stores in a second, with their metadata.
	overloadSpeedInMessages = overloadSpeed / (overloadBody + 128)
)

// overload is a queue, its limits and its senders.
type overload struct {
	rate        int  // of a FIFO partition, in messages per second; 0 selects the default
	speed       bool // the topic server enforces overloadSpeed
	wait        time.Duration
	queuedBytes int64
	timeout     time.Duration // of a request; 0 selects the default of the binary
	standard    bool
	partitions  int // 0 lets the queue grow from one
	shards      int
	gateways    int // 0 means one, outside cluster mode
	seconds     int // 0 if the only sender is a job
	senders     []overloadSender
}

// overloadSender is one SDK client. Without a rate or a job, it makes one call at a time.
type overloadSender struct {
	name        string
	rate        float64 // messages per second; calls do not wait for each other
	job         int     // calls that all begin at the start
	connections int     // limits the job's requests in flight
	single      bool    // it calls SendMessage instead of sending batches
	entries     int     // of a batch; 0 means ten
	body        int     // the size of each body; 0 selects that of the workload
	gateway     int     // the index of the gateway that it calls
	hotShare    float64 // of the messages, which then have the call's hot group
	hotGroups   int     // from which each call draws its hot group; 0 means one
	groups      int     // from which the other messages draw theirs; 0 means 5,000
	ungrouped   bool
	noRetries   bool
}

// overloadCall is the result of one call, including its retries. The times count from the start of the workload.
type overloadCall struct {
	sender                     string
	began, ended               time.Duration
	offered, confirmed, failed int // failed counts the entries in Failed
}

// overloadRun is one run of a workload.
type overloadRun struct {
	overload
	stack    *teststack.Stack // the first gateway
	all      []*teststack.Stack
	queue    string
	queueURL string
	start    time.Time
	running  sync.WaitGroup

	mu    sync.Mutex
	calls []overloadCall
}

// measure runs the workload, and returns its figures by name. The seed fixes the groups, the times of the calls, and
// the pauses before their retries.
func (o overload) measure(t *testing.T, seed uint64) (figures map[string]float64) {
	o.withGateways(t, func(all []*teststack.Stack) {
		r := &overloadRun{overload: o, stack: all[0], all: all}
		r.createQueue()
		r.start = time.Now()

		for i, sender := range o.senders {
			r.running.Go(func() { r.offer(sender, seed, uint64(i)) })
		}
		testcheck.Sleep(r.length())
		partitions, _ := r.describe()
		r.running.Wait()

		figures = r.figures()
		figures[activePartitions] = float64(partitions)
	})
	return figures
}

// withGateways calls run in virtual time, with gateways that have the workload's limits and share one topic server.
func (o overload) withGateways(t *testing.T, run func([]*teststack.Stack)) {
	limits := teststack.Options{
		Gateway: func(opts *gateway.Options) { opts.RequestTimeout = cmp.Or(o.timeout, 10*time.Second) },
		Server:  func(opts *topicd.Options) { opts.EnforceQuota = o.speed },
		Pool: func(opts *partition.Options) {
			opts.FIFORate = o.rate
			opts.ThrottleWait = o.wait
			opts.MaxQueuedBytes = o.queuedBytes
		},
	}
	if o.partitions == 0 {
		// This version of YDB halves a key range. In later ones, the split point depends on the order of simultaneous
		// writes, and so does the time of the next split.
		limits.Profile = topicd.Profile251
	}

	if o.gateways == 0 {
		teststack.Run(t, limits, func(_ *testing.T, s *teststack.Stack) { run([]*teststack.Stack{s}) })
		return
	}

	synctest.Test(t, func(t *testing.T) {
		server := testserver.Start(t, topicd.Options{EnforceQuota: o.speed, Profile: limits.Profile})
		f := teststack.NewFleet(t, teststack.FleetOptions{Server: server, Gateway: limits.Gateway, Pool: limits.Pool})

		var all []*teststack.Stack
		for i := range o.gateways {
			f.Add(fmt.Sprint("gateway-", i))
			all = append(all, f.All[i].Stack)
		}
		f.AwaitMembers()

		run(all)
	})
}

func (o overload) length() time.Duration { return time.Duration(o.seconds) * time.Second }

// capacity returns the messages per second that the queue accepts before any split.
func (o overload) capacity() float64 {
	perPartition := cmp.Or(o.rate, 1000)
	if o.speed {
		perPartition = min(perPartition, overloadSpeedInMessages)
	}
	return float64(perPartition * max(1, o.partitions))
}

func (r *overloadRun) createQueue() {
	r.queue = "q"
	attributes := object{}
	if !r.standard {
		r.queue = "q.fifo"
		attributes["FifoQueue"] = "true"
	}
	if r.partitions > 0 {
		attributes["YdbMinActivePartitions"] = fmt.Sprint(r.partitions)
		attributes["YdbMaxActivePartitions"] = fmt.Sprint(r.partitions)
	}
	if r.shards > 0 {
		attributes["YdbShards"] = fmt.Sprint(r.shards)
		attributes["DeduplicationScope"] = "messageGroup"
	}
	if r.speed || r.partitions == 0 {
		attributes["YdbPartitionWriteSpeedBytes"] = fmt.Sprint(overloadSpeed)
	}

	r.queueURL = r.stack.CreateQueue(r.queue, attributes)
}

// limitedConnections is an HTTP client with a fixed number of requests in flight.
type limitedConnections struct {
	client *http.Client
	inUse  chan struct{}
}

func (l limitedConnections) Do(request *http.Request) (*http.Response, error) {
	l.inUse <- struct{}{}
	defer func() { <-l.inUse }()
	return l.client.Do(request)
}

func (r *overloadRun) newClient(sender overloadSender) *sqs.Client {
	s := r.all[sender.gateway]
	opts := sqs.Options{Region: "us-east-1", BaseEndpoint: &s.URL, HTTPClient: s.Client, Credentials: aws.AnonymousCredentials{}}
	if sender.noRetries {
		opts.RetryMaxAttempts = 1
	}
	if sender.connections > 0 {
		opts.HTTPClient = limitedConnections{s.Client, make(chan struct{}, sender.connections)}
	}
	return sqs.New(opts)
}

// seededRetryer is the SDK's retryer with repeatable pauses. The SDK draws its own from crypto/rand.
type seededRetryer struct {
	aws.RetryerV2
	random *rand.Rand
}

// RetryDelay returns a pause from the same range as the SDK's standard mode.
func (s seededRetryer) RetryDelay(attempt int, err error) (time.Duration, error) {
	longest := 50 * time.Millisecond
	if retry.IsErrorThrottles(retry.DefaultThrottles).IsErrorThrottle(err).Bool() {
		longest = time.Second
	}
	longest <<= attempt - 1

	return time.Duration(s.random.Int64N(int64(longest))), nil
}

// drawPauses returns an option that seeds the pauses of one call, so that the order of other calls does not affect them.
func drawPauses(seeds *rand.Rand) func(*sqs.Options) {
	random := rand.New(rand.NewPCG(seeds.Uint64(), 0))
	return func(opts *sqs.Options) {
		standard, ok := opts.Retryer.(aws.RetryerV2)
		if !ok {
			panic("the SDK's default retryer does not implement aws.RetryerV2")
		}
		opts.Retryer = seededRetryer{standard, random}
	}
}

// offer starts all calls of a sender.
func (r *overloadRun) offer(sender overloadSender, seed, index uint64) {
	client := r.newClient(sender)
	random := rand.New(rand.NewPCG(seed, index))
	pauseSeeds := rand.New(rand.NewPCG(^seed, index))

	for range sender.job {
		entries := r.drawEntries(sender, random)
		pauses := drawPauses(pauseSeeds)
		r.running.Go(func() { r.call(client, sender, entries, pauses) })
		testcheck.Sleep(time.Microsecond) // The calls get their connections in a fixed order.
	}

	for sender.job == 0 && time.Since(r.start) < r.length() {
		entries := r.drawEntries(sender, random)
		pauses := drawPauses(pauseSeeds)
		if sender.rate == 0 {
			r.call(client, sender, entries, pauses)
			testcheck.Sleep(100 * time.Millisecond)
			continue
		}

		r.running.Go(func() { r.call(client, sender, entries, pauses) })
		meanGap := float64(len(entries)) / sender.rate * float64(time.Second)
		testcheck.Sleep(time.Duration(random.ExpFloat64() * meanGap))
	}
}

func (r *overloadRun) drawEntries(sender overloadSender, random *rand.Rand) []types.SendMessageBatchRequestEntry {
	size := 100
	if r.speed {
		size = overloadBody
	}
	body := strings.Repeat("x", cmp.Or(sender.body, size))

	entries := make([]types.SendMessageBatchRequestEntry, cmp.Or(sender.entries, 10))
	if sender.single {
		entries = entries[:1]
	}
	hotGroup := fmt.Sprint("hot", random.IntN(max(1, sender.hotGroups)))

	for i := range entries {
		entry := &entries[i]
		entry.Id = aws.String(fmt.Sprint(i))
		entry.MessageBody = &body
		if random.Float64() < sender.hotShare {
			entry.MessageGroupId = &hotGroup
		} else if !sender.ungrouped {
			entry.MessageGroupId = aws.String(fmt.Sprint("g", random.IntN(cmp.Or(sender.groups, 5000))))
		}
		if !r.standard {
			entry.MessageDeduplicationId = aws.String(fmt.Sprintf("%x", random.Int64N(1<<48)))
		}
	}
	return entries
}

func (r *overloadRun) call(client *sqs.Client, sender overloadSender, entries []types.SendMessageBatchRequestEntry, pauses func(*sqs.Options)) {
	result := overloadCall{sender: sender.name, began: time.Since(r.start), offered: len(entries)}
	failed, err := r.send(client, entries, pauses)
	result.ended = time.Since(r.start)
	if err == nil {
		result.confirmed = len(entries) - failed
		result.failed = failed
	}

	// The SDK's own error for an exhausted retry quota is no APIError.
	response, responded := errors.AsType[smithy.APIError](err)
	if responded && !strings.Contains(strings.ToLower(response.Error()), "throttled") {
		r.stack.T.Errorf("the sender %q got %v, want only throttling", sender.name, err)
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.calls = append(r.calls, result)
}

// send returns the number of entries in Failed.
func (r *overloadRun) send(client *sqs.Client, entries []types.SendMessageBatchRequestEntry, pauses func(*sqs.Options)) (int, error) {
	ctx := r.stack.T.Context()
	if len(entries) == 1 {
		_, err := client.SendMessage(ctx, &sqs.SendMessageInput{
			QueueUrl:               &r.queueURL,
			MessageBody:            entries[0].MessageBody,
			MessageGroupId:         entries[0].MessageGroupId,
			MessageDeduplicationId: entries[0].MessageDeduplicationId,
		}, pauses)
		return 0, err
	}

	out, err := client.SendMessageBatch(ctx, &sqs.SendMessageBatchInput{QueueUrl: &r.queueURL, Entries: entries}, pauses)
	if err != nil {
		return 0, err
	}
	return len(out.Failed), nil
}
