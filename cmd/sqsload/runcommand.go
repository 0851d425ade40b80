package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"sqsgate/cmd/sqsload/internal/cli"
	"sqsgate/cmd/sqsload/load"
	"sqsgate/cmd/sqsload/report"
	"sqsgate/cmd/sqsload/sqs"
)

// endpointFlag is the target of a load.
type endpointFlag struct {
	Endpoint string `group:"connection" required:"" placeholder:"URL" help:"URL or HOST:PORT of the SQS endpoint, such as http://127.0.0.1:9324. Separate several gateways of the same queues with commas; each request goes to a random one."`
}

// skewFlag is shared by all commands whose load has groups.
type skewFlag struct {
	Skew float64 `group:"queue" default:"0" help:"Zipf exponent, up to 10, for the distribution of messages over groups; 0 means uniform. The busiest of 1000 groups gets 1.6% at 0.5, 6.5% at 0.8, and 23% at 1.2."`
}

// loadFlags describe a load, independently of its target.
type loadFlags struct {
	cli.ViewFlags
	AllowRemote bool          `group:"connection" help:"Allow addresses other than loopback."`
	Sign        bool          `group:"connection" help:"Sign requests with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN and AWS_REGION."`
	Timeout     time.Duration `group:"connection" default:"15s" help:"Timeout of each request."`
	tlsFlags

	Scenario    load.Scenario `group:"load" enum:"send,send-batch,cycle,cycle-batch,drain,backlog,hotkey,mixed" default:"cycle" help:"Operation that each connection repeats; see the scenarios above."`
	Connections int           `group:"load" default:"0" help:"Number of connections. Each has one request in flight. 0 means 64, and a load with a rate adds what it needs, up to 1024."`
	Body        sizes         `group:"load" default:"1KiB" help:"Message body size, or a range such as 100B..64KiB. Sizes in a range are distributed log-uniformly."`
	BodyFile    bodyFile      `group:"load" xor:"file" placeholder:"FILE" help:"File with one JSON message body on each line, to send instead of random letters. A header of about 55 bytes overwrites the start of each body."`
	MessageFile messageFile   `group:"load" xor:"file" placeholder:"FILE" help:"Like --body-file, but each line has a body and its attributes, as 'sqsgate peek --json' prints them."`
	Duration    time.Duration `group:"load" default:"10s" help:"Duration of the measurement. The drain scenario ends earlier if the queue is empty."`
	Warmup      time.Duration `group:"load" default:"2s" help:"Duration of the warm-up before the measurement."`
	Rate        float64       `group:"load" default:"0" help:"Target operations per second over all connections of this process. The schedule does not wait for slow responses. 0 means as fast as possible."`
	Messages    int           `group:"load" default:"0" help:"Maximum number of messages to send; 0 means unlimited. For drain and backlog, the number to prefill; 0 means 100000."`
	Seed        uint64        `group:"load" default:"0" help:"Seed for the choice of groups and body sizes; 0 means random."`

	Queues int  `group:"queue" default:"1" help:"Number of queues to create. Each connection rotates over them."`
	FIFO   bool `group:"queue" name:"fifo" help:"Use a FIFO queue."`
	Shards int  `group:"queue" default:"0" help:"Number of shards of a new queue, which spread it over several gateways (sqsgate only). --partitions must be a multiple of it."`
	Groups int  `group:"queue" default:"0" help:"Number of message groups in a FIFO queue; 0 means 1000."`
	skewFlag
	WriteSpeed cli.Size      `group:"queue" default:"0" help:"Write speed of each partition of a new queue, in bytes per second, such as 2MiB (sqsgate only); 0 means the server's default."`
	Visibility time.Duration `group:"queue" default:"30s" help:"Visibility timeout of the queue."`

	Fail float64       `group:"receivers" default:"0" help:"Fraction of received messages to leave undeleted, such as 0.01. This simulates a failing consumer."`
	Work time.Duration `group:"receivers" default:"0s" help:"Simulated processing time for each receive, however many messages it returns. The visibility timeout is extended whenever half of it has passed."`
	Wait time.Duration `group:"receivers" default:"1s" help:"Long-poll wait time, in whole seconds up to 20s; 0s means short polling."`

	PID    int    `group:"output" name:"server-pid" default:"0" help:"Process ID of a local server whose CPU time and memory to report."`
	Report string `group:"output" type:"path" placeholder:"FILE" help:"Write the JSON report to this file."`
}

func (f *loadFlags) options(at string) (load.Options, error) {
	clientTLS, err := f.clientTLS()
	if err != nil {
		return load.Options{}, err
	}
	var endpoints []sqs.Endpoint
	for one := range strings.SplitSeq(at, ",") {
		endpoint, err := sqs.ParseEndpoint(f.url(strings.TrimSpace(one)), f.AllowRemote)
		if err != nil {
			return load.Options{}, err
		}
		endpoints = append(endpoints, endpoint.WithTLS(clientTLS))
	}
	o := load.Options{
		Endpoint:    endpoints[0],
		Others:      endpoints[1:],
		Scenario:    cli.CanonicalScenario(string(f.Scenario)),
		Connections: f.Connections,
		BodyBytes:   f.Body.maxBytes,
		BodyLeast:   f.Body.minBytes,
		Lines:       slices.Concat(f.BodyFile.lines, f.MessageFile.lines), // at most one is given
		Warmup:      f.Warmup,
		Duration:    f.Duration,
		Rate:        f.Rate,
		Messages:    f.Messages,
		FIFO:        f.FIFO,
		Groups:      f.Groups,
		Skew:        f.Skew,
		Fail:        f.Fail,
		Visibility:  f.Visibility,
		Timeout:     f.Timeout,
		Queues:      f.Queues,
		Shards:      f.Shards,
		WriteSpeed:  int64(f.WriteSpeed),
		Work:        f.Work,
		Wait:        f.Wait,
		Seed:        f.Seed,
		ServerPID:   func() int { return f.PID },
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

// runCommand runs one scenario.
type runCommand struct {
	endpointFlag
	loadFlags
	topicFlags
	Queue       string `group:"queue" placeholder:"NAME" help:"Queue to use. It is created if missing and kept afterwards. An existing queue must have the tag sqsload, and match --visibility. Default: a temporary queue."`
	Untagged    bool   `group:"queue" name:"allow-untagged" help:"Allow a --queue that lacks the tag sqsload. Other receivers of that queue get the load's messages. The run still fails at the first message that no sqsload has sent, and does not delete it."`
	Keep        bool   `group:"queue" help:"Do not delete the temporary queue."`
	Partitions  int    `group:"queue" default:"0" help:"Initial number of partitions of a new queue (sqsgate only)."`
	Most        int    `group:"queue" name:"partitions-max" default:"0" help:"Maximum number of partitions of a new queue (sqsgate only). Default: the value of --partitions, or else the server's default."`
	Instance    string `group:"load" placeholder:"I/N" help:"Run as instance I of N processes that share the load. All need the same --seed and flags. Combine their reports with 'sqsload merge'."`
	MaxReceives int    `group:"queue" default:"0" help:"Create a dead-letter queue with this maxReceiveCount and drain it; use with --fail. A message that is neither deleted nor dead-lettered by the end counts as lost."`
	mixedFlags
	P99 time.Duration `group:"load" name:"p99" default:"0s" help:"Maximum p99 latency of an operation, measured from its scheduled time; 0s means no bound."`
	gateFlag
	HTML string `group:"output" name:"html" type:"path" placeholder:"FILE" help:"Write a self-contained HTML report with charts to this file."`
}

// Run measures and reports.
func (c *runCommand) Run(ctx context.Context, s *cli.Streams) error {
	o, err := c.options(c.Endpoint)
	if err != nil {
		return err
	}
	if c.P99 < 0 {
		return cli.Usage(fmt.Errorf("--p99: want at least 0s, not %s", c.P99))
	}

	o.Queue = c.Queue
	o.AllowUntagged = c.Untagged
	o.Keep = c.Keep
	o.Partitions = c.Partitions
	o.MaxPartitions = c.Most
	o.MaxReceives = c.MaxReceives
	if o.Instance, o.Instances, err = instance(c.Instance); err != nil {
		return cli.Usage(err)
	}
	disconnect, err := c.mix(ctx, &o, &c.topicFlags, &c.loadFlags)
	if err != nil {
		return err
	}
	defer disconnect()
	if err := errors.Join(report.Writable(c.Report), report.Writable(c.HTML)); err != nil {
		return err
	}
	r, err := c.Load(ctx, s, o)
	if err != nil {
		err = fmt.Errorf("load %s: %w", c.Scenario, err)
	}
	if r == nil {
		return err
	}

	bounds{p99: c.P99}.judge(r)
	err = errors.Join(err, keep(r, c.Report, c.HTML))
	return c.gate(r.Result, errors.Join(r.Text(s.Out), cli.Verdict(r), err))
}

// keep writes a report as JSON and as HTML. It skips a format whose path is empty.
func keep(r *report.Run, json, html string) error {
	err := report.Write(json, r)
	if html != "" {
		err = errors.Join(err, writePage(html, r))
	}
	return err
}
