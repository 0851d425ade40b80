// Package broker runs each operation on a queue at the gateway that owns the queue. The SQS and SNS
// APIs, the admin API and the console are its callers. It knows no HTTP, authenticates nobody and
// expects validated requests.
//
// Connect creates the Backend: catalog, pool and consumer. New puts a Broker on top of it.
// A caller gets a Queue from Broker.Lookup and passes it to the method of an operation (send.go,
// operations.go, inspect.go). Broker.dispatch runs the operation in this process or, in cluster mode,
// forwards it and retries it during a failover. Broker.ServePeer is the receiving end.
//
// kind.describe is the table of operations. It has the validation, the retry rule and the format level of
// each, and the method that runs it. Broker.permit keeps an operation from being forwarded below its level.
// Package operator has the table of the actions that Broker.Edit applies.
//
// An operation runs on the caller's goroutine, with these exceptions:
//
//   - A batch, count, purge or search for the newest messages runs concurrently on the shards or
//     partitions, and joins its goroutines before it returns.
//   - A long poll that is forwarded or retried has a goroutine that watches for a disconnect or
//     shutdown. It ends with the poll.
//   - A receive on a sharded queue asks each shard on a goroutine that may outlive the request. That
//     goroutine goes on to watch an empty shard, and another one returns messages that arrive late.
//     Nothing joins them. Each of their calls has a timeout, and Broker.EndWaits cancels it.
//
// Each mutex is a field of the type that it guards, and none is held during network I/O. An operation
// succeeds only after its effect is durable.
package broker
