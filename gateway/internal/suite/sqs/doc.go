// Package sqs tests the SQS API as a client sees it. Actions, attributes, message counts, both protocols, malformed
// requests and the cost of a request belong here.
package sqs
