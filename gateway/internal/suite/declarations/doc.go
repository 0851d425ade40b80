// Package declarations tests the queues, SNS topics and subscriptions that a configuration file declares. Their
// creation at startup, and their conflicts with stored settings and messages, belong here.
package declarations
