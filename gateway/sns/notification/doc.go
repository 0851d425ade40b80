// Package notification converts what is published to an SNS topic into the messages of its subscribed queues.
//
// An SNS message ([Publication]) is a topic record in the format of package codec, so any record of a Topic API
// writer or a changefeed is a valid SNS message. [Subscription.Matches] applies the filter policy, and
// [Subscription.Record] builds the queue's record: the JSON envelope, or the message itself with raw message
// delivery. FORMAT.md describes both.
//
// The package does no I/O and reads no clock. Equal arguments give equal results, so a delivery that is repeated
// after a crash writes the same record.
package notification
