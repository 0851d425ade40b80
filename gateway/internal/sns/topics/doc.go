// Package topics stores SNS topics and subscriptions in the catalog, and delivers publications to
// the subscribed queues. It knows nothing of the SNS protocol, and validates only the targets of a
// subscription (targets.go). Its errors are those of package catalog.
//
// An SNS topic is a YDB topic, and a subscription is a consumer on it. The gateway that owns a
// subscription keeps its shared consumer open, with a router (router.go) that filters and converts
// each publication and picks its queue. See docs/adr/0044-a-subscription-is-a-consumer.md.
//
// One goroutine (service.go) opens and closes the subscriptions. It runs only while there are any.
// Service.mu guards the open subscriptions and is not held during I/O. Service.targets is held
// during the change of a subscription that could close a loop.
package topics
