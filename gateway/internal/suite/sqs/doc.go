// Package sqs tests the SQS API as a client sees it. Actions, attributes, message counts, both protocols and the cost
// of a request belong here, and so do dead-letter queues, move tasks, throttling and partition splits.
package sqs
