package main

import "github.com/alecthomas/kong"

// flagGroups returns the headings of --help. The keys are the values of the group tags.
func flagGroups() []kong.Group {
	return []kong.Group{
		{Key: "connection", Title: "Connection:"},
		{Key: "server", Title: "Server:"},
		{Key: "load", Title: "Load:"},
		{Key: "queue", Title: "Queue:"},
		{Key: "receivers", Title: "Receivers:"},
		{Key: "output", Title: "Output:"},
		{Key: "topic", Title: "Partition statistics and Topic API:"},
		{Key: "mixed", Title: "Topic API clients:"},
		{Key: "ramp", Title: "Ramp:"},
		{Key: "sizing", Title: "Sizing:"},
		{Key: "sides", Title: "Comparison:"},
	}
}

const sqsScenarioHelp = `Scenarios:

	send         send one message
	send-batch   send ten messages
	cycle        send, receive and delete one message
	cycle-batch  send, receive and delete ten messages
	drain        prefill, then receive and delete until the queue is empty
	backlog      prefill, then send ten, and receive and delete twenty
	hotkey       cycle on a FIFO queue with a hot group, timed separately
`

const scenarioHelp = sqsScenarioHelp + `	mixed        send ten, and receive and delete twenty, while Topic API
	             clients write and read the topic (requires --topic)

`

// Help returns the details and examples for --help.
func (*runCommand) Help() string {
	return `With --fail-on-miss, a run misses if it achieves less than 95% of --rate, exceeds --p99, or has a failed operation. The whole measured time counts, so give a queue that must grow a longer --warmup.

` + scenarioHelp + `Examples:

	sqsload run --endpoint http://127.0.0.1:9324 --html report.html
	sqsload run --endpoint http://127.0.0.1:9324 --fifo --rate 500
	sqsload run --endpoint http://127.0.0.1:9324 --p99 50ms --fail-on-miss`
}

// Help returns the details and examples for --help.
func (*scaleCommand) Help() string {
	return `The same load runs on one new queue per partition count, and partitions never split. To measure automatic splits, use 'sqsload scaling'.

A count meets the bounds if it achieves 95% of --target or --rate within --p99, and at most one call in 1000 fails. A count that may have missed only because of a pause is repeated once. With --fail-on-miss, the command misses if no count meets the bounds.

With --target, the highest count runs first, and shows what a message costs. Lower counts are skipped if their busiest partition would split, at 80% of the write speed or at the FIFO message rate. A count is recommended only if it would not split, and the p99 from send to receive is also within --p99. To measure the message rate, one more queue gets small messages at up to ten times the target, for 8 to 30 seconds.

The advice includes the storage at the queue's topic retention and, with --work-per-message, the number of workers. The test concludes nothing if it is interrupted, or if a count that could be the answer falls short while sqsload or its machine lacks CPU time.

` + scenarioHelp + `Examples:

	sqsload scale --endpoint http://127.0.0.1:9324 --partitions 1,4
	sqsload scale --endpoint http://127.0.0.1:9324 --fifo --target 1500
	sqsload scale --endpoint 127.0.0.1:9324 --fifo --skew 0.8 --target 1500 \
	  --scenario cycle-batch --work-per-message 2ms
	sqsload scale --endpoint 127.0.0.1:9324 --topic grpc://127.0.0.1:2136/local \
	  --scenario cycle-batch --target 3000 --message-file events.jsonl \
	  --topic-share 100% --topic-codecs zstd`
}

// Help returns the details and examples for --help.
func (*scalingCommand) Help() string {
	return `The server enforces the per-partition write quota, as a YDB cluster does. One queue starts with one partition and is loaded until it has split into --partitions-max. To compare fixed partition counts on a running server, use 'sqsload scale'.

--fail-on-miss requires --rate. The load misses unless it keeps that rate without a failed operation, either throughout, or for at least its last 10 seconds after the queue has grown.

Examples:

	sqsload scaling --server bin/sqsgate --html scaling.html
	sqsload scaling --server bin/sqsgate --fifo --body 100B --rate 500`
}

// Help returns the details and examples for --help.
func (*rampCommand) Help() string {
	return `A ramp ends at the first step that exceeds --p99 or --errors, or achieves less than 95% of its target rate. A step that may have missed only because of a pause is repeated once. With --fail-on-miss, the command misses if any ramp does not sustain --from.

` + scenarioHelp + `Example:

	sqsload ramp --endpoint http://127.0.0.1:9324 --from 500 --p99 50ms`
}

// Help returns the details and examples for --help.
func (*compareCommand) Help() string {
	return `Name exactly two sides with --server or --endpoint. Servers are ordered before endpoints. Each ratio is the second side divided by the first.

` + sqsScenarioHelp + `
Examples:

	sqsload compare --server old=old/sqsgate --server new=bin/sqsgate
	sqsload compare --server a=bin/sqsgate --endpoint b=http://127.0.0.1:9324`
}

// Help returns the details and examples for --help.
func (*limitsCommand) Help() string {
	return `Example:

	sqsload limits --dir /var/tmp --duration 5s`
}

// Help returns the details and examples for --help.
func (*soakCommand) Help() string {
	return `Example:

	sqsload soak --server bin/sqsgate --duration 8h --kill-every 10m`
}

// Help returns the details and examples for --help.
func (*mergeCommand) Help() string {
	return `The reports come from all instances of 'sqsload run --instance', or from loads on different queues.

Example:

	sqsload merge 1.json 2.json --html both.html`
}

// Help returns the details and examples for --help.
func (*reportCommand) Help() string {
	return `Examples:

	sqsload report report.json
	sqsload report before.json after.json --html compared.html`
}
