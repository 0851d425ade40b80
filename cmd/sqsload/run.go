package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/sqs"
)

// errBroken means that the report holds broken promises of the queue.
var errBroken = errors.New("the queue broke its promises; see the check above")

// endpointFlag is what a load is put on.
type endpointFlag struct {
	Endpoint string `required:"" help:"URL of the SQS endpoint, like http://127.0.0.1:9324. Several, with commas between them, serve the same queues: every call goes to one of them by chance."`
}

// loadFlags are the flags of a load, whatever it is put on.
type loadFlags struct {
	viewFlags
	tlsFlags
	AllowRemote bool          `help:"Allow an endpoint that is not a loopback address."`
	Sign        bool          `help:"Sign requests with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN and AWS_REGION."`
	Scenario    load.Scenario `enum:"send,send-batch,life,life-batch,drain,backlog,hotkey,mixed" default:"life" help:"What each connection repeats: send; send-batch (tens); life (send, receive, delete); life-batch (the same in tens); drain (fill the queue first, then receive and delete in tens until it is empty); backlog (fill the queue first, then send ten and receive and delete twenty); hotkey (life on a FIFO queue, one group of which is hot and timed apart); mixed (send ten and receive and delete twenty, while others write and read the topic, --topic)."`
	Connections int           `default:"64" help:"Connections, each with one request at a time."`
	Body        sizes         `default:"1KiB" help:"Size of the bodies, or the smallest and the largest, like 100B..64KiB, with as many in each order of magnitude."`
	Queues      int           `default:"1" help:"New queues; each connection uses one after the other."`
	Duration    time.Duration `default:"10s" help:"Time measured; of drain, at most."`
	Warmup      time.Duration `default:"2s" help:"Time before that, not measured."`
	Rate        float64       `default:"0" help:"Operations per second of all connections together, kept to even when answers are slow; 0: as fast as possible."`
	Messages    int           `default:"0" help:"Send at most so many messages; 0: no bound but the time. drain, backlog: messages to fill, default 100000."`
	FIFO        bool          `name:"fifo" help:"Use a FIFO queue."`
	Groups      int           `default:"0" help:"Message groups of the FIFO queue, default 1000."`
	Skew        float64       `default:"0" help:"Uneven groups: exponent of a Zipf distribution over them, above 1; 0: all have the same share."`
	Fail        float64       `default:"0" help:"Share of the received messages that is left to its lease instead of deleted, as by a consumer that fails, like 0.01."`
	Work        time.Duration `default:"0s" help:"How long a receiver works on its messages before it deletes them; it renews their visibility timeout whenever half of that has passed."`
	Wait        time.Duration `default:"1s" help:"Wait of a receive for messages, whole seconds up to 20s; 0s: none."`
	Visibility  time.Duration `default:"30s" help:"Visibility timeout of the queue."`
	Seed        uint64        `default:"0" help:"Repeat the choices of groups and sizes of another run with the same number; 0: new ones."`
	Timeout     time.Duration `default:"15s" help:"Limit of one request."`
	PID         int           `name:"server-pid" default:"0" help:"Process of the server on this machine, to report what it uses."`
	Report      string        `type:"path" help:"Write the report as JSON into this file."`
}

func (f *loadFlags) options(at string) (load.Options, error) {
	clientTLS, err := f.clientTLS()
	if err != nil {
		return load.Options{}, err
	}
	var endpoints []sqs.Endpoint
	for one := range strings.SplitSeq(at, ",") {
		endpoint, err := sqs.ParseEndpoint(one, f.AllowRemote)
		if err != nil {
			return load.Options{}, err
		}
		endpoints = append(endpoints, endpoint.WithTLS(clientTLS))
	}
	o := load.Options{
		Endpoint: endpoints[0], Others: endpoints[1:], Scenario: f.Scenario, Connections: f.Connections, BodyBytes: f.Body.most, BodyLeast: f.Body.least,
		Warmup: f.Warmup, Duration: f.Duration, Rate: f.Rate, Messages: f.Messages,
		FIFO: f.FIFO, Groups: f.Groups, Skew: f.Skew, Fail: f.Fail, Visibility: f.Visibility, Timeout: f.Timeout,
		Queues: f.Queues, Work: f.Work, Wait: f.Wait, Seed: f.Seed, ServerPID: func() int { return f.PID },
	}
	if f.Wait == 0 {
		o.Wait = -1 // the zero value means the default
	}
	if f.Sign {
		if o.Signer, err = sqs.NewSigner(os.Getenv); err != nil {
			return load.Options{}, err
		}
	}
	return o, nil
}

// runCommand is one load on one queue.
type runCommand struct {
	endpointFlag
	loadFlags
	topicFlags
	Queue       string `help:"Queue to use; it is made if it is not there, stays, and its messages of others are deleted like one's own. Default: a new one, deleted at the end."`
	Keep        bool   `help:"Do not delete the new queue."`
	Partitions  int    `default:"0" help:"Number of partitions of a new queue (sqsgate only)."`
	Most        int    `name:"partitions-max" default:"0" help:"Most partitions into which the new queue may split; default: --partitions, and without that the server's default (sqsgate only)."`
	Instance    string `placeholder:"I/N" help:"Share the load with other processes, on this machine or others: this is the I-th of N, all with the same --seed and flags. 'sqsload merge' joins their reports."`
	MaxReceives int    `default:"0" help:"Create a dead-letter queue with this maxReceiveCount and drain it; use with --fail. A message that is neither deleted nor dead-lettered by the end counts as lost."`
	mixedFlags
	HTML string `name:"html" type:"path" placeholder:"FILE" help:"Write the report as a page with charts into this file, which needs nothing else."`
}

// Run measures and reports.
func (c *runCommand) Run(ctx context.Context, s *streams) error {
	o, err := c.options(c.Endpoint)
	if err != nil {
		return err
	}
	o.Queue, o.Keep, o.Partitions, o.MaxPartitions = c.Queue, c.Keep, c.Partitions, c.Most
	o.MaxReceives = c.MaxReceives
	if o.Instance, o.Instances, err = instance(c.Instance); err != nil {
		return usageError{err}
	}
	partitions, err := c.connect(ctx, c.AllowRemote, c.tlsFlags)
	if err != nil {
		return err
	}
	if partitions != nil {
		defer partitions.Close()
		o.Source = partitions.Source
	}
	c.mix(&o, partitions)
	if err := errors.Join(report.Writable(c.Report), report.Writable(c.HTML)); err != nil {
		return err
	}
	r, err := c.load(ctx, s, o)
	if err != nil {
		err = fmt.Errorf("load %s: %w", c.Scenario, err)
	}
	if r == nil {
		return err
	}
	err = errors.Join(err, keep(r, c.Report, c.HTML))
	return errors.Join(r.Text(s.out), verdict(r), err)
}

// keep writes a report as JSON and as a page, where files for that are named.
func keep(r *report.Run, json, html string) error {
	err := report.Write(json, r)
	if html != "" {
		err = errors.Join(err, writePage(html, r))
	}
	return err
}

// verdict is why a run that came to its end has failed. Single errors are figures, no failure.
func verdict(r *report.Run) error {
	if r.Checked && r.Broken() > 0 {
		return errBroken
	}
	codes := slices.Sorted(maps.Keys(r.Errors))
	for _, code := range codes {
		if strings.HasSuffix(code, sqs.WrongMD5) {
			return fmt.Errorf("the server reports digests that are not those of the bodies: %s, %d times", code, r.Errors[code])
		}
	}
	if r.Calls["send"].Messages == 0 && slices.ContainsFunc(codes, func(code string) bool { return strings.HasPrefix(code, "send: ") }) {
		return fmt.Errorf("no message was sent: %s", strings.Join(codes, ", "))
	}
	return nil
}
