// Package gateway is the HTTP front end of sqsgate. It serves the SQS API on top of the catalog,
// the partition writers and the queues' consumers, and reaches the topic server only through them.
// New creates a Server with all its components (wiring.go). Run its Catalog and its move tasks, and serve its Handler.
// cmd/sqsgate owns the configuration, the listeners and the http.Server.
//
// The package is part of sqsgate's server, and its API can change in any release.
//
// A request passes through the middleware (middleware.go: request ID, logging, metrics, panic recovery), admission
// (serve.go), a route table (routes.go, sns_routes.go) and its action: action_<name>.go for SQS, and package
// sns/handler for SNS. Package request holds its state, and package auth decides what its caller may do. Actions work
// on the types of package api, package wire decodes and encodes both protocols, and package apierr words the errors.
//
// The actions and the console call package broker, which runs an operation on the queue owner, the gateway that
// currently serves the queue. Package overview, which serves the admin API (admin.go), calls the broker too. Message
// move tasks are catalog records that package movetask runs. A declaration is a configuration file's entry for a queue
// or SNS topic, which package declare applies at startup. Package pending keeps requests from overtaking it.
//
// All work runs on the goroutine of its request. A call that starts goroutines waits for them.
//
// Each mutex is a field of the type that it guards, and none is held during network I/O.
//
// Invariants: a response is written only after the state behind it is durable. The bodies of sent
// messages can refer to the request's buffer, so that buffer is never pooled.
package gateway
