// Package topics stores SNS topics and subscriptions in the catalog, and delivers publications to
// the subscribed queues. It knows nothing of the SNS protocol, and validates only the targets of a
// subscription (targets.go). Its errors are those of package catalog.
//
// Create a [Service] with [New]. Its methods create, list, change and delete topics and subscriptions.
//
// An SNS topic is a YDB topic, and a subscription is a cursor on it (ADR 45). The gateway that owns a
// topic keeps its consumer open, and package fanout delivers from it (followed.go). A subscription
// from peer protocol 3 has a consumer of its own (legacy_own_consumer.go) until it is converted.
//
// One goroutine (service.go) opens the consumers. It runs only while there are subscriptions.
// Service.mu guards the fan-outs and the routers, and is not held during I/O. Service.targets is held
// during the change of a subscription that could close a loop. queues.mu is a leaf.
package topics
