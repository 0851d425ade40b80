// Package broker runs each operation on a queue at the gateway that owns the queue. The SQS and SNS
// APIs, the admin API and the console are its callers. It knows no HTTP, authenticates nobody and
// expects validated requests.
//
// Connect creates the Backend: catalog, pool and consumer. New puts a Broker on top of it.
// A caller gets a Queue from Broker.Lookup and passes it to the method of an operation (send.go,
// operations.go, inspect.go). Broker.dispatch runs the operation in this process or, in cluster mode,
// forwards it and retries it during a failover. Broker.ServePeer is the receiving end.
//
// Operations run on the caller's goroutine. A long poll that is forwarded or retried has another one,
// which watches for a disconnect or shutdown. Each mutex is a field of the type that it guards, and
// none is held during network I/O. An operation succeeds only after its effect is durable.
package broker
