// Package operations tests what an operator declares and monitors. The queues, SNS topics and subscriptions of a
// configuration file belong here, and so do metrics, traces, the request log and health checks.
package operations
