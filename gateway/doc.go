// Package gateway is the HTTP front end of sqsgate. It serves the SQS API on top of the catalog,
// the partition writers and the queues' consumers, and reaches the topic server only through them.
// Create a Server with New and serve its Handler; cmd/sqsgate owns the configuration, the
// listeners and the http.Server.
//
// The package is part of sqsgate's server, and its API can change in any release.
//
// A request passes through the middleware (middleware.go: request ID, logging, metrics, panic recovery), admission
// (serve.go), the route table (routes.go) and its action (action_<name>.go or sns_*.go). Actions work on the types of
// package api, and package wire decodes and encodes both protocols. apierr.go and sns_errors.go map the broker's error
// classes to SQS and SNS error codes and messages.
//
// The actions and the console call package broker, which runs an operation on the queue owner, the gateway that
// currently serves the queue. Package overview, which serves the admin API (admin.go), calls the broker too. Message
// move tasks are catalog records that package movetask runs. A declaration is a configuration file's entry for a queue
// or SNS topic, which the gateway applies at startup (declare.go). Package pending keeps requests from overtaking it.
//
// All work runs on the goroutine of its request. A call that starts goroutines waits for them.
//
// Each mutex is a field of the type that it guards, and none is held during network I/O.
//
// Invariants: a response is written only after the state behind it is durable. The bodies of sent
// messages can refer to the request's buffer, so that buffer is never pooled.
package gateway
