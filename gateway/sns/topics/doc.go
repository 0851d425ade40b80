// Package topics stores SNS topics and subscriptions in the catalog, and delivers published messages to the subscribed
// queues. It knows nothing of the SNS protocol, and validates only a subscription's destination queues (targets.go).
// Its errors are those of package catalog.
//
// Create a [Service] with [New]. Its methods create, list, change and delete topics and subscriptions.
//
// An SNS topic is a YDB topic with one consumer, and a subscription is a cursor (a read position) on it (ADR 45). The
// gateway that owns the topic reads it, and package fanout delivers the messages (followed.go). A subscription from
// release 0.3 has a dedicated YDB consumer until it is converted to a cursor (migrate_own_consumer.go).
//
// Delivery depends on what held when a message was published. A subscription therefore stores its replaced settings
// (replaced.go) and the periods in which a policy denied its deliveries (denials.go, denial_changes.go), for as long as its
// backlog needs them (tidy.go).
//
// A call on one subscription does not visit the others. The index (index.go) and the deliveries apply only the catalog's
// latest changes.
//
// One goroutine (service.go) starts the consumers. It runs only while there are subscriptions. Another runs while
// subscriptions are being tidied. Service.mu guards the maps of running deliveries, and is not held during I/O.
// Service.targets serializes the subscription changes that could create a delivery loop. No lock is taken while queues.mu
// is held, and only the catalog's while index.mu is held.
package topics
