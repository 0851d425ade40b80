// Package broker runs each operation on a queue at the gateway that owns the queue. The SQS and SNS
// APIs, the admin API and the console are its callers. It knows no HTTP, authenticates nobody and
// expects validated requests.
//
// New creates the Broker and its components (wiring.go): the catalog of queue definitions, the pool that writes
// messages, the consumer that serves receives, and the SNS topics. A caller gets a Queue from
// Broker.Lookup and passes it to the method of an operation (send.go, operations.go, inspect.go).
// Broker.dispatch runs the operation in this process or, if another gateway owns the queue, forwards it
// there and retries it during a failover. Broker.ServePeer is the receiving end.
//
// kind.describe is the table of operations. For each one, it has the validation, the retry rule and the
// method that runs it. Package operator has the table of the actions that Broker.Edit applies.
//
// On a sharded queue, a batch routes each entry by its group or receipt handle (shards.go), and a receive asks the shards
// in turn (shard_receive.go). For a count or a purge, the client's gateway describes the topic once for all shards
// (offsets.go), and GetQueueAttributes reuses that response (ADR 53).
//
// Broker.queueChanged applies each change in the catalog's log to the caches and the open queues. Before a client gets the
// response to such a change, the other gateways have up to 200 ms to read it (broadcast.go).
//
// A short poll that finds no message waits briefly for the SNS messages that were published through the same gateway
// (deliveries.go). Unsubscribe and DeleteTopic first wait until the cursors have reached the topic's end (deliveries_drain.go).
//
// An operation runs on the caller's goroutine, with these exceptions:
//
//   - A batch, count, purge or search for the newest messages runs concurrently on the shards or
//     partitions, and joins its goroutines before it returns.
//   - A long poll that is forwarded or retried has a goroutine that watches for a disconnect or
//     shutdown. It ends with the poll.
//   - A receive on a sharded queue probes shards, and watches the empty ones, on goroutines that may outlive the
//     request. Another goroutine makes messages visible again if their response arrives too late. Nothing waits for
//     these goroutines. Each of their calls has a timeout, and Broker.EndWaits cancels the probes and watches.
//
// Each mutex is a field of the type that it guards, and none is held during network I/O. An operation
// succeeds only after its effect is durable.
package broker
